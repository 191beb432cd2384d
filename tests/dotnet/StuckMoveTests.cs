using Quark.Version.V1;

namespace Tests;

public sealed class StuckMoveTests : SiloTest
{
    private readonly TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public async Task AGrainThatHangsInItsMoveHoldsTheStep(string hangsOn)
    {
        TestSilo a = await Start("a", configure: options => options.MoveTimeout = Wait.Patience);
        await a.Ask("plain", ["stuck"]);
        TestSilo b = await Start("b", "2.0.0", options => options.MoveTimeout = Wait.Patience);
        a.Script.OnDeactivate = _ => hangsOn == "a" ? gate.Task : Task.CompletedTask;
        b.Script.OnActivate = _ => hangsOn == "b" ? gate.Task : Task.CompletedTask;

        await Operate("rollout start plain 2.0.0 --steps 100%:approval");
        await Wait.Until(async () => await HoldOf(hangsOn) == "grains of plain hang in a move or in their activation");
        await Qvtctl("rollout approve plain");

        // The old silo waits until the grain has started on the new one, so it holds the step in both cases.
        await Wait.Until(async () =>
            (await Qvtctl("rollout status plain")).Contains("\"a\" holds the step: grains of plain")
        );
        gate.SetResult();
        await Wait.Until(async () => (await RolloutOf("plain")).Rollout.State == RolloutState.Completed);
    }

    [Fact]
    public async Task OnlyTheSilosOfARolloutHoldIt()
    {
        SiloInfo otherType = new(Describe("other-type")) { Labels = { ["qvt.hold"] = "it is busy" } };
        otherType.ActorTypeVersions.Clear();
        await Register(otherType);

        await Register(new SiloInfo(Describe("dead")) { Labels = { otherType.Labels } });
        await Qvtctl("silo unregister dead");

        await using var lease = new SiloLease(Client, Describe("new", "2.0.0", leaseSeconds: 6));
        await lease.StartAsync();
        await Qvtctl("rollout start Order 2.0.0 --from 1.0.0 --steps 100%:1s");
        await Wait.Until(async () => (await RolloutOf("Order")).Rollout.State == RolloutState.Completed);
    }

    [Fact]
    public async Task TheHoldOutlastsAnActivationThatHung()
    {
        await Start("a");
        TestSilo b = await Start("b", "2.0.0", options =>
            (options.MoveTimeout, options.HangTime) = (TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1))
        );
        await Operate("rollout start plain 2.0.0 --steps 100%:approval");
        b.Script.OnActivate = _ => gate.Task;
        Task call = b.Grain("plain", "new").Ask();
        await Wait.Until(async () => await HoldOf("b") is not null);
        gate.SetResult();
        await call;

        await Task.Delay(TimeSpan.FromSeconds(3)); // The hold of a move that was only slow ends sooner.
        Assert.NotNull(await HoldOf("b"));
    }

    private async Task<string?> HoldOf(string silo) => (await RecordOf(silo))!.Labels.GetValueOrDefault("qvt.hold");
}
