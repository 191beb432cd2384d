using Quark.Version.Orleans;

namespace Tests;

/// <summary>The new build of a service raises the <c>[Version]</c> of one interface.</summary>
public sealed class InterfaceVersionTests : SiloTest
{
    [Fact]
    public async Task IfAGrainHasANewVersionWorkersWaitForTheLastStep()
    {
        TestSilo old = await Release(raised: typeof(IDepot));
        await StatusShows("shop", "\"new\" warns: its build changes the [Version] of depot. Its calls may restart");
        Assert.Equal(["old"], await SilosOfWorkers(old));

        await Operate("rollout advance shop");
        await Wait.Until(async () => await SilosOfWorkers(old) is ["new"]);

        await Operate("rollout rollback shop");
        await Wait.Until(async () => !(await RecordOf("new"))!.Labels.ContainsKey("qvt.warning"));
    }

    [Fact]
    public async Task IfOnlyAWorkerHasANewVersionWorkersFollowTheShare()
    {
        TestSilo old = await Release(raised: typeof(Scenes.IClerk));

        await Wait.Until(async () => await SilosOfWorkers(old) is ["new", "old"]);
        Assert.DoesNotContain("[Version]", await Qvtctl("rollout status shop"));
    }

    private static async Task<string[]> SilosOfWorkers(TestSilo caller) =>
        [.. (await caller.Ask("worker", Keys)).Select(answer => answer.Silo).Distinct().Order()];

    /// <summary>Returns the old silo when the new build has half of the slots.</summary>
    private async Task<TestSilo> Release(Type raised)
    {
        await Qvtctl("policy set --steps 50%,100% --step-time 1h");
        TestSilo old = await StartBuild("old", raised, version: 0);
        await Wait.Until(() => old.Get<TrackerLink>().Build is { IsCurrent: true });

        await StartBuild("new", raised, version: 1);
        await Wait.Until(() => old.Get<TrackerLink>().Build is { Record.Slots: RolloutSlots.Slots / 2 });
        return old;
    }

    private Task<TestSilo> StartBuild(string name, Type raised, int version) => StartHost(name, silo =>
        {
            SetInterfaceVersion(silo.Services, raised, version);
            silo.UseQuarkVersions(Tracker.Address, options =>
            {
                options.Service = "shop";
                options.Build = name;
                options.StopGrace = TimeSpan.FromMilliseconds(1);
                options.CallTimeout = TimeSpan.FromMinutes(1);
            });
        });
}
