namespace Quark.Version;

/// <summary>
/// Lets one background task sleep for a given time, or until somebody wakes it. Both packages compile this file.
/// </summary>
internal sealed class Alarm
{
    private readonly SemaphoreSlim rings = new(0);

    /// <summary>Ends the present sleep, or else the next one.</summary>
    public void Ring()
    {
        if (rings.CurrentCount == 0)
        {
            rings.Release();
        }
    }

    /// <summary>Also ends, without an exception, if the token is cancelled.</summary>
    public async Task SleepAsync(TimeSpan time, CancellationToken cancel) =>
        await ((Task)rings.WaitAsync(time, cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
