using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.GrainDirectory;
using static Orleans.Configuration.GrainDirectoryOptions;

namespace Quark.Version.Orleans;

/// <summary>Finds out how moves ended, and reports it in a metric and in the log of <see cref="GrainMover"/>.</summary>
internal sealed class MoveOutcomes(
    IMeterFactory meters,
    ILocalSiloDetails local,
    IGrainDirectoryCache cache,
    IOptions<GrainDirectoryOptions> directory,
    ILogger<GrainMover> logger
)
{
    private readonly Counter<long> moves = meters
        .Create("Quark.Version.Orleans")
        .CreateCounter<long>(
            "qvt.grain.moves",
            description: "Grains that were asked to leave this silo, by type and outcome"
        );

    private readonly ConcurrentQueue<MoveOutcome> unlogged = new();

    public bool AreAllLogged => unlogged.IsEmpty;

    /// <summary>
    /// Orleans does not say how a migration ended, but it caches the new address only if the other silo took the grain.
    /// </summary>
    public bool WasAccepted(Activation grain)
    {
        bool hasNoCache = directory.Value is { CachingStrategy: CachingStrategyType.None } or { CacheSize: <= 0 };
        if (hasNoCache)
        {
            return true;
        }
        return cache.LookUp(grain.Id, out GrainAddress? cached, out _) && !local.SiloAddress.Equals(cached.SiloAddress);
    }

    public void Count(Activation grain, MoveOutcome outcome)
    {
        unlogged.Enqueue(outcome);
        moves.Add(1, new("type", grain.Class.ActorType), new("outcome", outcome.ToString().ToLowerInvariant()));
    }

    /// <summary>Logs one line for the moves that were counted since the last line, if there are any.</summary>
    public void Log()
    {
        List<MoveOutcome> outcomes = [];
        while (unlogged.TryDequeue(out MoveOutcome outcome))
        {
            outcomes.Add(outcome);
        }

        if (outcomes.Count == 0)
        {
            return;
        }

        int CountOf(MoveOutcome outcome) => outcomes.Count(each => each == outcome);
        logger.Log(
            CountOf(MoveOutcome.Moved) == outcomes.Count ? LogLevel.Information : LogLevel.Warning,
            "Grains left this silo: {Moved} moved, {Deactivated} deactivated, {Stuck} stuck",
            CountOf(MoveOutcome.Moved),
            CountOf(MoveOutcome.Deactivated),
            CountOf(MoveOutcome.Stuck)
        );
    }
}
