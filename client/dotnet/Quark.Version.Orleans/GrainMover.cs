using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.GrainDirectory;

namespace Quark.Version.Orleans;

/// <summary>Moves misplaced grains off this silo in rounds: the coldest first, and some at a time.</summary>
internal sealed class GrainMover(
    Activations activations,
    MoveCandidates candidates,
    Destinations destinations,
    TrackerLink link,
    IOptions<QuarkVersionOptions> options,
    IMeterFactory meters,
    ILocalSiloDetails local,
    IGrainDirectoryCache cache,
    IOptions<GrainDirectoryOptions> directory,
    ILogger<GrainMover> logger
)
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(3);

    // The tracker may learn of a new silo some moments before Orleans does.
    private const long NewSiloPatienceMs = 5000;

    // A grain that was deactivated may come back with its next call. It then stays this long before the next try.
    private const long RestMs = 30_000;

    private readonly Counter<long> moves = meters
        .Create("Quark.Version.Orleans")
        .CreateCounter<long>(
            "qvt.grain.moves",
            description: "Grains that were asked to leave this silo, by type and outcome"
        );

    private readonly ConcurrentDictionary<GrainId, long> restsUntilMs = new();
    private readonly ConcurrentDictionary<Activation, bool> underWay = new();
    private readonly ConcurrentQueue<MoveOutcome> unlogged = new();
    private long? drainsSinceMs;
    private long? knownSinceMs;

    /// <summary>Runs until the silo stops and has moved its grains, or until the token is cancelled.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        bool isStopping = false;
        while (!cancel.IsCancellationRequested)
        {
            if (link.IsStopping && !isStopping)
            {
                isStopping = true;
                restsUntilMs.Clear();
            }
            drainsSinceMs = link.IsDraining ? drainsSinceMs ?? Environment.TickCount64 : null;
            foreach (var rest in restsUntilMs.Where(rest => rest.Value <= Environment.TickCount64))
            {
                restsUntilMs.TryRemove(rest);
            }
            await MoveRoundAsync(cancel);
            LogOutcomes();
            if (isStopping && MayStop())
            {
                return;
            }
            await Task.Delay(ShortestPause, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await activations.Alarm.SleepAsync(link.IsDraining ? TimeSpan.Zero : LongestPause, cancel);
        }
    }

    /// <summary>
    /// Silos that do not know of the drain keep sending grains, so this silo may never be empty. It may stop when the
    /// grains that it had at the start, and those that came until the drain was known, have had their turn.
    /// </summary>
    private bool MayStop()
    {
        knownSinceMs ??= link.Lease.IsAnnouncingDrain ? null : Environment.TickCount64;
        return knownSinceMs is { } known
            && underWay.Keys.All(grain => grain.CameMs > known)
            && unlogged.IsEmpty
            && activations.All.All(grain => grain.CameMs > known || restsUntilMs.ContainsKey(grain.Id));
    }

    private async Task MoveRoundAsync(CancellationToken cancel)
    {
        Activation[] due =
        [
            .. candidates
                .Take()
                .Where(grain => IsDue(grain) && !underWay.ContainsKey(grain))
                .OrderBy(grain => grain.LastCallMs),
        ];
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = options.Value.MovesAtOnce };
        await Parallel.ForEachAsync(due, atOnce, async (grain, _) =>
        {
            // An enumeration may never end, so grains that wait for the end of their sessions must not hold up the
            // others.
            bool waitsForSessions = grain.Work.UsesSessions && !grain.IsIdle;
            Task move = MoveAndCountAsync(grain, cancel);
            await (waitsForSessions ? Task.CompletedTask : move);
        });
    }

    private async Task MoveAndCountAsync(Activation grain, CancellationToken cancel)
    {
        underWay[grain] = true;
        // A drain may be cancelled, or a rollout rolled back, in the middle of a round.
        MoveOutcome? outcome =
            !cancel.IsCancellationRequested && MayMove(grain) ? await MoveAsync(grain, cancel) : null;
        if (outcome is { } ended)
        {
            unlogged.Enqueue(ended);
            moves.Add(1, new("type", grain.Class.ActorType), new("outcome", ended.ToString().ToLowerInvariant()));
        }
        underWay.TryRemove(grain, out _);
        if (outcome is null)
        {
            candidates.PutOff(grain, isBusy: !grain.IsIdle);
        }
    }

    private void LogOutcomes()
    {
        List<MoveOutcome> outcomes = [];
        while (unlogged.TryDequeue(out MoveOutcome outcome))
        {
            outcomes.Add(outcome);
        }
        if (outcomes.Count > 0)
        {
            int Count(MoveOutcome outcome) => outcomes.Count(each => each == outcome);
            logger.Log(
                Count(MoveOutcome.Moved) == outcomes.Count ? LogLevel.Information : LogLevel.Warning,
                "Grains left this silo: {Moved} moved, {Deactivated} deactivated, {Stuck} stuck",
                Count(MoveOutcome.Moved),
                Count(MoveOutcome.Deactivated),
                Count(MoveOutcome.Stuck)
            );
        }
    }

    // A grain that ends by itself may have a bad state, which must not travel.
    private bool IsDue(Activation grain) =>
        grain is { WasActivated: true, IsLeaving: false }
        && !destinations.IsHeld(grain)
        && destinations.IsMisplaced(grain);

    // With an old snapshot, this silo could send back the grains that others send here.
    private bool MayMove(Activation grain) =>
        IsDue(grain) && (link.IsDraining || link.Watch.IsLive) && !restsUntilMs.ContainsKey(grain.Id);

    private bool MayLeaveNow(Activation grain) =>
        MayMove(grain) && !MayHang(grain) && (grain.IsIdle || !grain.Work.UsesSessions || destinations.IsUrgent(grain));

    // HungCalls ends such a grain later.
    // A migration that began now could time out before that, and leave the grain's address here.
    private bool MayHang(Activation grain) =>
        grain is { CallsInFlight: > 0, Work.HasSessions: false }
        && link.IsRolledBack(grain.Class)
        && Environment.TickCount64 - grain.LastCallMs >= options.Value.MoveTimeout.TotalMilliseconds / 2;

    /// <summary>Null if the grain stays.</summary>
    private async Task<MoveOutcome?> MoveAsync(Activation grain, CancellationToken cancel)
    {
        SiloAddress? destination = null;
        try
        {
            destination = await destinations.ChooseAsync(grain).WaitAsync(options.Value.MoveTimeout, cancel);
        }
        catch (Exception error)
        {
            logger.LogWarning("Placement found no silo for the grain {Grain}: {Error}", grain.Id, error.Message);
            if (!link.IsDraining)
            {
                Rest(grain);
            }
        }
        if (destination is null && !MustEndHere(grain))
        {
            return null;
        }
        MoveOutcome? outcome = await grain.LeaveAsync(destination, MayLeaveNow, options.Value.MoveTimeout, cancel);
        if (outcome == MoveOutcome.Moved && !WasAccepted(grain))
        {
            outcome = MoveOutcome.Deactivated;
        }
        if (outcome is MoveOutcome.Deactivated or MoveOutcome.Stuck)
        {
            Rest(grain);
        }
        if (outcome == MoveOutcome.Stuck)
        {
            logger.LogWarning(
                "The grain {Grain} did not leave in time; {Calls} of its calls still run",
                grain.Id,
                grain.CallsInFlight
            );
        }
        return outcome;
    }

    /// <summary>
    /// Orleans does not say how a migration ended, but it caches the new address only if the other silo took the grain.
    /// </summary>
    private bool WasAccepted(Activation grain) =>
        directory.Value is { CachingStrategy: GrainDirectoryOptions.CachingStrategyType.None } or { CacheSize: <= 0 }
        || (cache.LookUp(grain.Id, out GrainAddress? address, out _) && !local.SiloAddress.Equals(address.SiloAddress));

    private void Rest(Activation grain) => restsUntilMs[grain.Id] = Environment.TickCount64 + RestMs;

    private bool MustEndHere(Activation grain) =>
        link.IsDraining
        && (!destinations.HasOffer(grain) || Environment.TickCount64 - drainsSinceMs > NewSiloPatienceMs);
}
