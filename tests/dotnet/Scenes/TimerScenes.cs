namespace Tests.Scenes;

/// <summary>
/// A call starts the timer of an auction, and a move loses it. So active auctions wait for the last step.
/// </summary>
[Trait("Length", "soak")]
public sealed class TimerScenes(ITestOutputHelper output) : Scene(output)
{
    [Fact]
    public async Task UnchangedShortAuctionsCompleteAndHardlyATimerIsLost()
    {
        await StartOld();
        AddShortGames<IAuction>();
        await Release(Build.Unchanged, "25%:15s,100%:10s");
        await Completes(mostFailures: 3);
    }

    [Fact]
    public async Task UnchangedLongAuctionsCompleteIfEachCallStartsAMissingTimer()
    {
        await StartOld();
        await AddUsers<IAuction>(100, auction => auction.Open());
        await Release(Build.Unchanged);
        await Completes();
    }

    [Fact]
    public async Task CallsThatFailBecauseTheLastStepLostTheirTimerAreNoFinding()
    {
        await StartOld();
        AddLongGames<IAuction>();
        await Release(Build.Unchanged);
        await Completes(mostFailures: Players);
    }

    [Fact]
    public async Task BrokenLongAuctionsAreRolledBackInTheLastStep()
    {
        await StartOld();
        await AddUsers<IAuction>(100, auction => auction.Open());
        await Release(Build.With(Fault.GrainsThrow));
        await IsRolledBack(inStep: 2);
    }

    [Fact]
    public async Task ABrokenTimerIsRolledBack()
    {
        await StartOld();
        AddShortGames<IAuction>();
        await Release(Build.With(Fault.TimersThrow), "25%:20s,100%:10s");
        await IsRolledBack(inStep: 1);
    }
}
