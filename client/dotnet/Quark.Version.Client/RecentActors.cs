namespace Quark.Version.Client;

/// <summary>
/// Estimates how many different actors were called in the last minute, in 4 KiB.
/// Each actor marks one cell, which its hash chooses. The share of unmarked cells gives the estimate.
/// It is nearly exact for a few actors, and never exceeds about 8500.
/// </summary>
internal sealed class RecentActors
{
    private const int Cells = 1024;
    private const int WindowSeconds = 60;

    // For each cell: the second of the monotonic clock in which its mark ends.
    private readonly int[] markedUntil = new int[Cells];

    /// <summary>Any thread may call this.</summary>
    public void Note(int hash, long nowMs) => markedUntil[(uint)hash % Cells] = (int)(nowMs / 1000) + WindowSeconds;

    public uint Estimate(long nowMs)
    {
        // If all cells are marked, the estimate must be 8 x 1024 or more.
        // The tracker then expects 8 actors even in the smallest share.
        double unmarked = Math.Max(markedUntil.Count(second => second <= nowMs / 1000), 0.25);
        return (uint)Math.Round(Cells * Math.Log(Cells / unmarked));
    }
}
