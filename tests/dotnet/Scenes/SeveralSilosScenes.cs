namespace Tests.Scenes;

/// <summary>
/// Two new silos replace two old ones. Each silo applies the rules by itself, and sees only its own grains.
/// </summary>
[Trait("Length", "soak")]
public sealed class SeveralSilosScenes(ITestOutputHelper output) : Scene(output)
{
    private const string Steps = "25%:15s,100%:15s";

    [Fact]
    public async Task UnchangedWorkersGamesAndPollsComplete()
    {
        await AddVoters(60, poll => Clerk.Use(poll));
        AddShortGames<IGame>();
        await ReleaseTwoSilos(Fault.None);
        await Completes(mostFailures: 3);
    }

    [Fact]
    public async Task LostGamesAreNoFinding()
    {
        AddLongGames<IGame>(tries: 4, move: game => Clerk.Use(game));
        await ReleaseTwoSilos(Fault.None);
        await Completes(mostFailures: Players * 4);
    }

    [Fact]
    public async Task ABrokenWorkerIsRolledBackInTheFirstStep()
    {
        await AddUsers<ICart>(100, cart => Clerk.Use(cart));
        await ReleaseTwoSilos(Fault.WorkersThrow);
        await IsRolledBack(inStep: 1);
    }

    [Fact]
    public async Task BrokenGamesAreRolledBackInTheLastStep()
    {
        await AddUsers<IGame>(200, game => game.Open());
        await ReleaseTwoSilos(Fault.GrainsThrow);
        await IsRolledBack(inStep: 2);
    }

    [Fact]
    public async Task BrokenPollsAreRolledBackInTheLastStep()
    {
        await AddVoters(40);
        await ReleaseTwoSilos(Fault.GrainsThrow);
        await IsRolledBack(inStep: 2);
    }

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await StartOld(Build.Old with { Silos = 2 });
    }

    private Task ReleaseTwoSilos(Fault fault) => Release(Build.With(fault) with { Silos = 2 }, Steps);
}
