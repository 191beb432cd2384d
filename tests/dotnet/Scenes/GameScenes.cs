using Quark.Version.Orleans;

namespace Tests.Scenes;

/// <summary>A game lives in fields, so a move ends it. Active games wait for the last step.</summary>
public sealed class GameScenes(ITestOutputHelper output) : Scene(output)
{
    [Fact]
    public async Task UnchangedShortGamesCompleteAndHardlyOneIsLost()
    {
        await StartOld();
        AddShortGames<IGame>();
        await Release(Build.Unchanged, "25%:7s,50%:7s,100%:7s");
        await Completes(mostFailures: 3);
    }

    [Fact, Trait("Length", "soak")]
    public async Task BrokenGamesAreRolledBackAlthoughNoNewGameBegins()
    {
        await StartOld();
        await AddUsers<IGame>(200, game => game.Open());
        await Release(Build.With(Fault.GrainsThrow));
        await IsRolledBack(inStep: 2);
    }

    [Fact, Trait("Length", "soak")]
    public async Task BrokenGamesAreRolledBackAlthoughEachGetsAtMostOneCallInAStep()
    {
        await StartOld();
        await AddUsers<IGame>(300, game => game.Open(), perSecond: 15);
        await Release(Build.With(Fault.GrainsThrow));
        await IsRolledBack(inStep: 2);
    }

    [Fact, Trait("Length", "soak")]
    public async Task ImmovableGrainsStayInTheLastStepToo()
    {
        await StartOld();
        await AddUsers<IPrinter>(6);
        await Release(Build.Unchanged);
        await CompletesWithoutTheNewBuild();
    }

    [Fact, Trait("Length", "soak")]
    public async Task WithRolloutMovesNoneGamesStayInTheLastStepToo()
    {
        await StartOld(Build.Old with { Moves = RolloutMoves.None });
        await AddUsers<IGame>(6);
        await Release(Build.Unchanged with { Moves = RolloutMoves.None });
        await CompletesWithoutTheNewBuild();
    }
}
