using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.EventSourcing;

namespace Tests;

/// <summary>These tests check private names of Orleans, so `run.sh test-oldest` must run them too.</summary>
public sealed class JournalTests : CountingTest
{
    [Theory]
    [InlineData("ledger")]
    [InlineData("lateledger")]
    public async Task AThrowingApplyCountsUnlessItReplaysAStoredEvent(string type)
    {
        TestSilo a = await Start("a", "1.0.0", options => options.IsFailure = error => error is not OverflowException);
        await Operate($"rollout start {type} 2.0.0 --step-time 1h");
        ILedger ledger = Ledger(a, type, "cash");

        // Both calls succeed. The failure counts as a further call.
        await ledger.Add("no number");
        await ledger.Add($"{long.MaxValue}");
        await Counted(a, type, calls: 3, failed: 1);

        await ledger.Close();
        await ledger.Add("1");
        await Counted(a, type, calls: 5, failed: 1);
        Assert.DoesNotContain("cannot listen", await Qvtctl($"rollout status {type}"));
    }

    [Fact]
    public async Task TheBadEventsOfOneGrainCountOnceAndThoseOfManyGrainsAllCount()
    {
        TestSilo a = await Start("a");
        await Operate("rollout start ledger 2.0.0 --step-time 1h");
        ILedger[] ledgers = [.. Keys.Take(10).Select(key => Ledger(a, "ledger", key))];
        await Task.WhenAll(ledgers.Select(ledger => ledger.Add("1")));

        await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => Ledger(a, "ledger", "worst").Add("no number")));
        await Counted(a, "ledger", calls: 21, failed: 1);

        await Task.WhenAll(ledgers.Select(ledger => ledger.Add("no number")));
        await Counted(a, "ledger", calls: 41, failed: 11);
    }

    [Fact]
    public async Task AnApplicationKeepsItsOwnProtocolServicesAndGetsAWarning()
    {
        Factory<IGrainContext, ILogConsistencyProtocolServices> own = _ => throw new NotSupportedException();
        TestSilo a = await StartHost("a", silo =>
            silo.ConfigureServices(services => services.AddSingleton(own))
                .UseQuarkVersions(Tracker.Address, options => options.CallTimeout = TimeSpan.FromMinutes(1))
        );
        await Operate("rollout start ledger 2.0.0 --step-time 1h");

        Assert.Same(own, a.Get<Factory<IGrainContext, ILogConsistencyProtocolServices>>());
        await StatusShows("ledger", "\"a\" warns: it cannot listen to the log of Orleans' journals");
    }

    // Logging libraries replace the factory too.
    protected override void Configure(ISiloBuilder silo, string version) =>
        silo.AddLogStorageBasedLogConsistencyProviderAsDefault()
            .Services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);

    private static ILedger Ledger(TestSilo silo, string type, string key) =>
        silo.Get<IGrainFactory>().GetGrain<ILedger>(GrainId.Create(type, key));
}
