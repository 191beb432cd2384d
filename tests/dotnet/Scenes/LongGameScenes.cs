namespace Tests.Scenes;

/// <summary>
/// These games outlast the rollout, so its last step ends them, as a plain restart would.
/// Their failures must not roll an unchanged build back. Each player may lose one game.
/// </summary>
[Trait("Length", "soak")]
public sealed class LongGameScenes(ITestOutputHelper output) : Scene(output)
{
    private const int Tries = 4;

    [Fact]
    public async Task LostGamesAreNoFinding()
    {
        await StartOld();
        AddLongGames<IGame>();
        await Release(Build.Unchanged);
        await Completes(mostFailures: Players);
    }

    [Fact]
    public async Task LostGamesAreNoFindingAgainstTheWorkerThatCallsThem()
    {
        await StartOld();
        AddLongGames<IGame>(move: game => Clerk.Use(game));
        await Release(Build.Unchanged);
        await Completes(mostFailures: Players);
    }

    [Fact]
    public async Task LostGamesAreNoFindingIfPlayersTryAgain()
    {
        await StartOld();
        AddLongGames<IGame>(Tries);
        await Release(Build.Unchanged);
        await Completes(mostFailures: Players * Tries);
    }

    [Fact]
    public async Task LostGamesAreNoFindingIfNoOldSiloIsLeftForAControl()
    {
        await StartOld();
        AddLongGames<IGame>(Tries);
        await Release(Build.Unchanged);
        await LastStepBegins();
        await Qvtctl("silo drain old-1");
        await Completes(mostFailures: Players * Tries);
    }
}
