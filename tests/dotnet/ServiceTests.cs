using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Configuration;
using Quark.Version.Orleans;
using Quark.Version.V1;

namespace Tests;

/// <summary>All silos have the version 1.0.0, so only their builds tell them apart.</summary>
public sealed class ServiceTests : SiloTest
{
    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await Qvtctl("policy set --steps 50%,100% --step-time 1h");
    }

    [Theory]
    [InlineData("shop")]
    [InlineData(null)]
    public async Task ANewBuildGetsItsShareAndARollbackTakesItBack(string? serviceOfTheOldSilo)
    {
        TestSilo a = await StartBuild("a", serviceOfTheOldSilo, "f00d");
        await a.Ask("local", Keys);
        TestSilo b = await StartBuild("b", "shop", "beef");
        await Operate("rollout pause shop");

        string[] places = await PlacesByTheTracker("local");
        Assert.Equal(["a", "b"], places.Distinct().Order());
        await Wait.Until(() => a.Moves("moved") == places.Count("b".Equals));
        Assert.Equal(places.Select(silo => (silo, 2)), await a.Ask("local", Keys));
        Assert.Equal(await PlacesByTheTracker("plain"), (await b.Ask("plain", Keys)).Select(answer => answer.Silo));

        await Operate("rollout rollback shop");
        await Wait.Until(() => !b.Get<Activations>().All.Any());
        Assert.All(await b.Ask("local", Keys), answer => Assert.Equal(("a", 3), answer));
        Assert.Equal(SiloState.RolledBack, b.Get<IQuarkSilo>().State);
        Assert.Equal("a", (await b.Grain("worker", "stateless").Ask()).Silo);
    }

    [Fact]
    public async Task ABadSettingIsRolledBackAndItsFixCompletes()
    {
        TestSilo a = await StartBuild("a", "shop", "f00d");
        TestSilo b = await StartBuild("b", "shop", "f00d+bad setting");
        b.Script.OnCall = _ => throw new IOException();
        await Wait.Until(async () =>
        {
            await ((Task)a.Ask("plain", Keys)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (await RolloutOf("shop")).Rollout
                is { State: RolloutState.RolledBack, Decision.Verdict: Verdict.FailsMore };
        });

        await StartBuild("c", "shop", "f00d+fixed");
        await Operate("rollout advance shop");
        await Operate("rollout advance shop");
        Assert.Equal(RolloutState.Completed, (await RolloutOf("shop")).Rollout.State);
        await Qvtctl("silo drain a");
        await Wait.Until(() => !a.Get<Activations>().All.Any() && !b.Get<Activations>().All.Any());
        Assert.All(await a.Ask("plain", Keys), answer => Assert.Equal("c", answer.Silo));
    }

    [Theory]
    [InlineData(nameof(IRisky.Call))]
    [InlineData(nameof(IRisky.Count))]
    public async Task ARareMethodThatFailsBesideOtherErrorsIsNamed(string method)
    {
        TestSilo a = await StartBuild("a", "shop", "f00d");
        TestSilo b = await StartBuild("b", "shop", "beef");
        await Operate("rollout pause shop");

        a.Script.OnCall = key => key.StartsWith("broken") ? throw new IOException() : Task.CompletedTask;
        b.Script.OnCall = _ => throw new IOException();
        IRisky Grain(string key) => a.Get<IGrainFactory>().GetGrain<IRisky>(GrainId.Create("counting", key));
        Task Rare(IRisky grain) => method == nameof(IRisky.Call) ? grain.Call() : grain.Count(1).ToListAsync().AsTask();

        int round = 0;
        await Wait.Until(async () =>
        {
            // Both builds fail a quarter of these calls.
            var others = Enumerable
                .Range(0, 32)
                .Select(i => i < 8 ? Grain($"broken-{round}-{i}").Await(default) : Grain($"{round}-{i}").Where());
            await Task.WhenAll(others.Append(Rare(Grain($"rare-{round++}"))))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach([a, b], silo => silo.Get<TrackerLink>().Lease.RenewNow());
            return (await RolloutOf("shop")).Rollout.State == RolloutState.RolledBack;
        });

        Assert.Matches(
            $@"^counting\.{method} failed for (\d+) of \1 actors( at least once)?, against 0 of",
            (await RolloutOf("shop")).Rollout.Decision.Votes.Text
        );
    }

    [Fact]
    public async Task ARolloutMovesNoGrainOfAnotherServiceAndSendsItNone()
    {
        TestSilo a = await StartBuild("a", "shop", "f00d");
        TestSilo other = await StartBuild("other", "billing", "f00d");
        await a.Ask("local", Keys);
        string[] ofOther = [.. Keys.Select(key => $"other-{key}")];
        await other.Ask("local", ofOther);

        await StartBuild("b", "shop", "beef");
        await Operate("rollout pause shop");
        string[] places = await PlacesByTheTracker("local");
        await Wait.Until(() => a.Moves("moved") == places.Count("b".Equals));
        Assert.Equal(places, (await a.Ask("local", Keys)).Select(answer => answer.Silo));
        Assert.All(await a.Ask("local", ofOther), answer => Assert.Equal(("other", 2), answer));
    }

    [Fact]
    public async Task ASiloHoldsOnlyTheRolloutOfItsOwnService()
    {
        await Qvtctl("policy set --steps 100%:1s");
        List<SiloLease> leases = [];
        foreach (
            var (service, build) in new[]
            {
                ("billing", "f00d"),
                ("shop", "f00d"),
                ("billing", "beef"),
                ("shop", "beef"),
            }
        )
        {
            var silo = new SiloInfo(Describe($"{service}-{build}", leaseSeconds: 6))
            {
                Service = service,
                BuildId = build,
            };
            silo.Labels.Add(service == "billing" ? "qvt.hold" : "other", "it is busy");
            leases.Add(new SiloLease(Client, silo));
            await leases[^1].StartAsync();
        }

        await Wait.Until(async () => (await RolloutOf("shop")).Rollout.State == RolloutState.Completed);
        await Wait.Until(async () => (await Qvtctl("rollout status billing")).Contains("holds the step: it is busy"));
        await Task.WhenAll(leases.Select(lease => lease.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task ABuildThatStartsWhileTheTrackerIsAwayGetsNoGrains()
    {
        TestSilo a = await StartBuild("a", "shop", "f00d");
        Tracker.Kill();
        await StartBuild("same", "shop", "f00d");
        await StartBuild("untried", "shop", "beef");
        Assert.Equal(["a", "same"], (await a.Ask("hashed", Keys)).Select(answer => answer.Silo).Distinct().Order());
    }

    [Fact]
    public async Task ABuildWithoutANameIsNamedByItsAssemblies()
    {
        static string NameOf(params Type[] classes)
        {
            var grains = new GrainTypeOptions();
            grains.Classes.UnionWith(classes);
            return new SiloCode(
                Options.Create(new QuarkVersionOptions { Service = "shop" }),
                Options.Create(grains),
                Options.Create(new TypeManifestOptions())
            )
                .Build
                .Id;
        }

        Assert.Equal(NameOf(typeof(PlainGrain), typeof(Places)), NameOf(typeof(Places), typeof(LocalGrain)));
        Assert.NotEqual(NameOf(typeof(PlainGrain), typeof(Places)), NameOf(typeof(PlainGrain)));

        await StartBuild("a", "shop", build: null);
        Assert.Matches("^[0-9a-f]{12}$", (await RecordOf("a"))!.BuildId);
    }

    private Task<TestSilo> StartBuild(string name, string? service, string? build) =>
        Start(name, configure: options =>
            (options.Service, options.Build, options.LeaseTime) = (service, build, TimeSpan.FromSeconds(9))
        );

    private Task<string[]> PlacesByTheTracker(string type) =>
        Task.WhenAll(
            Keys.Select(async key =>
                (await Tracker.FindAsync(type, key)).Silos.Single(silo => silo.SiloId != "other").SiloId
            )
        );
}
