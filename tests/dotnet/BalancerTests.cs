using Orleans.Configuration;
using Orleans.Placement.Repartitioning;
using Orleans.Runtime.Placement;

#pragma warning disable ORLEANSEXP001, ORLEANSEXP002 // Orleans calls both balancers experimental.

namespace Tests;

public sealed class BalancerTests : SiloTest
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);
    private static readonly string[] Many = [.. Enumerable.Range(0, 200).Select(number => $"{number}")];
    private Action<ISiloBuilder>? addBalancer;
    private int attempts;

    [Theory]
    [InlineData("rebalancer")]
    [InlineData("repartitioner")]
    public async Task ABalancerMovesGrainsOnlyBetweenSilosOfOneVersion(string balancer)
    {
        addBalancer = balancer == "rebalancer" ? AddRebalancer : AddRepartitioner;
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        await Operate("rollout start random busy 2.0.0 --steps 10%,100% --step-time 1h");
        Task CallAll(string prefix = "") =>
            Task.WhenAll(Many.Select(key => a.Get<IGrainFactory>().GetGrain<IBusy>(prefix + key).CallPartner()));
        await CallAll();

        int before = attempts;
        await Wait.Until(async () =>
        {
            await CallAll();
            return attempts >= before + 3;
        });
        Assert.Empty(a.Script.Left.Concat(b.Script.Left));

        TestSilo c = await Start("c");
        await Wait.Until(async () =>
        {
            // The rebalancer moves grains to the emptiest silo. The repartitioner needs partners on both silos.
            await CallAll(balancer == "rebalancer" ? "" : "more-");
            return a.Script.Left.Concat(c.Script.Left).Any();
        });
    }

    [Fact]
    public async Task AGrainThatIsSentToACordonedSiloKeepsItsMemory()
    {
        TestSilo a = await Start("a");
        await Start("b");
        TestSilo c = await Start("c");
        await Operate("silo cordon c");
        await a.Ask("local", Keys);
        RequestContext.Set(IPlacementDirector.PlacementHintKey, c.Get<ILocalSiloDetails>().SiloAddress);
        await Task.WhenAll(Keys.Select(key => a.Grain("local", key).MoveYourself()));
        Assert.All(await a.Ask("local", Keys), answer => Assert.Equal(("b", 2), answer));
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        addBalancer?.Invoke(
            silo.AddOutgoingGrainCallFilter(async call =>
            {
                try
                {
                    await call.Invoke();
                }
                finally
                {
                    Interlocked.Add(
                        ref attempts,
                        call.MethodName is "MigrateRandomActivations" or "AcceptExchangeRequest" ? 1 : 0
                    );
                }
            })
        );

    private static void AddRebalancer(ISiloBuilder silo) =>
        silo.AddActivationRebalancer()
            .Configure<DeploymentLoadPublisherOptions>(options => options.DeploymentLoadPublisherRefreshTime = Moment)
            .Configure<ActivationRebalancerOptions>(options =>
                (options.RebalancerDueTime, options.SessionCyclePeriod) = (Moment, 2 * Moment)
            );

    private static void AddRepartitioner(ISiloBuilder silo) =>
        silo.AddActivationRepartitioner<AnyImbalance>()
            .Configure<ActivationRepartitionerOptions>(options =>
                (options.MinRoundPeriod, options.MaxRoundPeriod, options.RecoveryPeriod) = (
                    3 * Moment,
                    6 * Moment,
                    Moment
                )
            );

    private sealed class AnyImbalance : IImbalanceToleranceRule
    {
        public bool IsSatisfiedBy(uint imbalance) => true;
    }
}
