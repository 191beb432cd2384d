using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Scenes;

namespace Tests;

/// <summary>These tests check private names of Orleans, so `run.sh test-oldest` must run them too.</summary>
public sealed class UnreadableRequestTests : CountingTest
{
    private const string Rollout = "rollout start depot 2.0.0 --from 1.0.0 --steps 50%,100% --step-time 1h";

    private Action<ISiloBuilder> setUpLogs = silo => silo.ConfigureLogging(logging => logging.ClearProviders());

    [Fact]
    public async Task AnUnreadableRequestCountsOnceAndOnlyAgainstTheNewBuild()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        await Operate(Rollout);

        // The new silo receives them.
        await Depot(a, on: "b").TakeWithoutAnswer(new(RefusedBy: "b"));
        await IsRefused(Depot(a, on: "b").Take(new(RefusedBy: "b")));
        await IsRefused(Depot(b, on: "a").Send(Depot(b, on: "b"), refusedBy: "b"));
        await Counted(b, "depot", calls: 3, failed: 3);

        // The new silo sends them.
        await IsRefused(Depot(b, on: "a").Take(new(RefusedBy: "a")));
        await IsRefused(Depot(b, on: "b").Send(Depot(b, on: "a"), refusedBy: "a"));
        await Counted(b, "depot", calls: 5, failed: 5);

        await Counted(a, "depot", calls: 1, failed: 0);
        Assert.DoesNotContain("cannot listen", await Qvtctl("rollout status depot"));
    }

    // A silo without the package sets no mark.
    [Fact]
    public async Task ARefusalWithoutAMarkAndAnUnreadableResultCountOnce()
    {
        await StartHost("a", _ => { });
        TestSilo b = await Start("b", "2.0.0");
        await Qvtctl(Rollout);
        await CatchUp(b.Get<Quark.Version.Orleans.TrackerLink>().Watch);

        await IsRefused(Depot(b, on: "b").Send(Depot(b, on: "a"), refusedBy: "a"));
        await Counted(b, "depot", calls: 1, failed: 1);

        await IsRefused(Depot(b, on: "a").Take(new(RefusedBy: "a")));
        await IsRefused(Depot(b, on: "a").Fetch(refusedBy: "b"));
        await Counted(b, "depot", calls: 3, failed: 3);
    }

    [Fact]
    public async Task TheCallerAndTheLogGetTheRefusalEvenIfIsFailureThrows()
    {
        var log = new LogLines();
        setUpLogs = silo => silo.ConfigureLogging(logging => logging.AddProvider(new SceneLog("silo", log)));
        TestSilo a = await Start("a");
        await Start("b", "2.0.0", options => options.IsFailure = _ => throw new IOException());
        await Operate(Rollout);

        await IsRefused(Depot(a, on: "b").Take(new(RefusedBy: "b")));
        await log.Shows("Exception reading message");
        await log.Shows("qvt could not count a failure");
    }

    [Fact]
    public async Task ASiloThatCannotListenWarns()
    {
        Type connection = Type.GetType("Orleans.Runtime.Messaging.Connection, Orleans.Core", throwOnError: true)!;
        setUpLogs = silo =>
            silo.Services.AddSingleton(
                typeof(ILogger<>).MakeGenericType(connection),
                typeof(NullLogger<>).MakeGenericType(connection)
            );
        await Start("a");
        await Operate(Rollout);

        await StatusShows("depot", "\"a\" warns: it cannot listen to the log of Orleans' connections");
    }

    protected override void Configure(ISiloBuilder silo, string version) => setUpLogs(silo);

    private static IDepot Depot(TestSilo caller, string on) =>
        caller.Get<IGrainFactory>().GetGrain<IDepot>(KeyOn(on, "depot"));

    private static Task IsRefused(Task call) => Assert.ThrowsAsync<FormatException>(() => call);
}
