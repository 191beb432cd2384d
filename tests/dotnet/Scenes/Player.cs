namespace Tests.Scenes;

/// <summary>
/// A user who plays one game after the other. A game is any grain that must be opened before its use.
/// </summary>
/// <param name="newGame">Returns a grain that nobody has called yet.</param>
/// <param name="move">Uses the grain.</param>
/// <param name="moves">After so many moves, a game is over.</param>
/// <param name="tries">After so many failed moves, the player gives a game up.</param>
public sealed class Player(Func<IUsable> newGame, Func<IUsable, Task<string>> move, int moves, int tries)
{
    private IUsable? game;
    private int movesLeft;
    private int triesLeft;

    /// <summary>Makes the next move, or opens a new game.</summary>
    public async Task<string> Play()
    {
        if (game is null || movesLeft == 0 || triesLeft == 0)
        {
            (game, movesLeft, triesLeft) = (newGame(), moves, tries);
            return await game.Open();
        }

        try
        {
            movesLeft--;
            return await move(game);
        }
        catch
        {
            triesLeft--;
            throw;
        }
    }
}
