namespace Tests.Scenes;

/// <summary>Which failures of grains with a stored state speak against a build.</summary>
public sealed class FailureScenes(ITestOutputHelper output) : Scene(output)
{
    // The package knows a save only by the name of Orleans' trace span.
    // So `run.sh test-oldest` must run this scene too.
    [Fact]
    public async Task ABuildThatCannotSaveIsRolledBack()
    {
        await StartOld();
        await AddUsers<ICart>(100, cart => cart.CheckOut());
        await Release(Build.With(Fault.SavesThrow));
        await IsRolledBack(inStep: 1);
    }

    [Theory, Trait("Length", "soak")]
    [InlineData(Fault.GrainsThrow)]
    [InlineData(Fault.FilterThrows)]
    public async Task ABuildThatThrowsIsRolledBackInTheFirstStep(Fault fault)
    {
        await StartOld();
        await AddUsers<ICart>(200);
        await Release(Build.With(fault));
        await IsRolledBack(inStep: 1);
    }

    [Fact, Trait("Length", "soak")]
    public async Task ABrokenSingletonIsRolledBack()
    {
        await StartOld();
        await AddUsers<ICart>(1, perSecond: 25);

        // The first step is so small that the singleton stays.
        await Release(Build.With(Fault.GrainsThrow), "1%:5s,100%:10s");
        await IsRolledBack(inStep: 2);
    }

    [Fact, Trait("Length", "soak")]
    public async Task OneThrottledUserIsNoFinding()
    {
        await StartOld();
        await AddUsers<ICart>(200);
        await Release(Build.Unchanged, "25%:35s,100%:10s");
        await Wait.Until(() => Load.AnswersOfNewBuild >= 30);

        ICart throttled = NewGrain<ICart>();
        await Wait.Until(async () => await (throttled = NewGrain<ICart>()).Open() == Build.Unchanged.Name);
        Load.Add(users: 1, perSecond: 3, _ => throttled.ExceedLimit());
        await Completes(mostFailures: Endless);
        Assert.InRange(Load.Failures, 30, Endless);
    }
}
