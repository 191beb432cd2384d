using Quark.Version.V1;

namespace Tests.Scenes;

/// <summary>The first answer of an activation is compared only with other first answers.</summary>
[Trait("Length", "soak")]
public sealed class SpeedScenes(ITestOutputHelper output) : Scene(output)
{
    [Fact]
    public async Task CachesThatMovesHaveEmptiedAreNoFinding()
    {
        // A cart is called every 24 s, so most calls on the new build are first calls.
        const int Carts = 600;
        await StartOld();
        await Task.WhenAll(Enumerable.Range(0, Carts).Select(user => Grain<ICart>(user).ShowPrices()));
        await AddUsers<ICart>(Carts, cart => cart.ShowPrices(), perSecond: 25);
        Load.Add(users: 5, perSecond: 5, _ => NewGrain<ICart>().ShowPrices());
        await Release(Build.Unchanged, StepsForSpeed);
        await Completes();
    }

    [Fact]
    public async Task ASlowerBuildIsRolledBackInTheFirstStep()
    {
        await StartOld();
        await AddUsers<ICart>(200);
        await Release(Build.With(Fault.GrainsAreSlow), StepsForSpeed);
        await IsRolledBack(inStep: 1, Verdict.Slower);
    }

    [Fact]
    public async Task ASlowerBuildIsRolledBackAlthoughEachGrainGetsOnlyOneCall()
    {
        await StartOld();
        Load.Add(users: 100, perSecond: 25, _ => NewGrain<ICart>().Use());
        await Release(Build.With(Fault.GrainsAreSlow), StepsForSpeed);
        await IsRolledBack(inStep: 1, Verdict.Slower);
    }
}
