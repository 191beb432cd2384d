using Microsoft.Extensions.Logging;

namespace Quark.Version.Client;

/// <summary>
/// Paces the tries of a background task. It logs when trouble begins, changes and ends, and not each try.
/// </summary>
internal sealed class Retry(ILogger logger, string task)
{
    private const double FirstPauseMs = 100;
    private const double LongestPauseMs = 2000;
    private double pauseMs = FirstPauseMs;
    private string? trouble;

    /// <summary>Returns how long to wait before the next try.</summary>
    public TimeSpan Failed(Exception error)
    {
        var refusal = error as TrackerException;
        string kind = refusal is { IsTransient: true } ? "transient" : error.Message;
        if (kind != trouble)
        {
            Exception? unexpected = refusal is null ? error : null;
            logger.LogWarning(unexpected, "The {Task} failed and keeps trying: {Error}", task, error.Message);
        }
        trouble = kind;

        pauseMs = Math.Min(2 * pauseMs, LongestPauseMs);
        if (refusal?.RetryAfter is { } asked)
        {
            // A tracker without its store asks for the same short pause, however long the trouble lasts.
            return TimeSpan.FromMilliseconds(Math.Max(asked.TotalMilliseconds, pauseMs / 2));
        }
        return TimeSpan.FromMilliseconds(pauseMs * (1 + Random.Shared.NextDouble()) / 2);
    }

    public void Succeeded()
    {
        if (trouble is not null)
        {
            logger.LogInformation("The {Task} works again", task);
        }

        trouble = null;
        pauseMs = FirstPauseMs;
    }
}
