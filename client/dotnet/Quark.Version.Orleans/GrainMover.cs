using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>Moves misplaced grains off this silo in rounds: the coldest first, and some at a time.</summary>
internal sealed class GrainMover(
    Activations activations,
    MoveCandidates candidates,
    Destinations destinations,
    TrackerLink link,
    MoveOutcomes outcomes,
    IOptions<QuarkVersionOptions> options,
    ILogger<GrainMover> logger
)
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(3);

    // The tracker may learn of a new silo some moments before Orleans does.
    private const long NewSiloPatienceMs = 5000;

    // A grain that was deactivated may come back with its next call. It then stays this long before the next try.
    private const long RestMs = 30_000;

    private readonly ConcurrentDictionary<GrainId, long> restsUntilMs = new();
    private readonly ConcurrentDictionary<Activation, bool> underWay = new();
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

            NoteDrain();
            ForgetEndedRests();

            await MoveRoundAsync(cancel);
            outcomes.Log();
            if (isStopping && MayStop())
            {
                return;
            }

            await Task.Delay(ShortestPause, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await activations.Alarm.SleepAsync(link.IsDraining ? TimeSpan.Zero : LongestPause, cancel);
        }
    }

    private void NoteDrain()
    {
        if (link.IsDraining)
        {
            drainsSinceMs ??= Environment.TickCount64;
        }
        else
        {
            drainsSinceMs = null;
        }
    }

    private void ForgetEndedRests()
    {
        foreach (var rest in restsUntilMs.Where(rest => rest.Value <= Environment.TickCount64))
        {
            restsUntilMs.TryRemove(rest);
        }
    }

    /// <summary>
    /// Silos that do not know of the drain keep sending grains, so this silo may never be empty. It may stop when the
    /// grains that it had at the start, and those that came until the drain was known, have had their turn.
    /// </summary>
    private bool MayStop()
    {
        if (knownSinceMs is null && !link.Lease.IsAnnouncingDrain)
        {
            knownSinceMs = Environment.TickCount64;
        }

        return knownSinceMs is { } known
            && underWay.Keys.All(grain => grain.CameMs > known)
            && outcomes.AreAllLogged
            && activations.All.All(grain => grain.CameMs > known || restsUntilMs.ContainsKey(grain.Id));
    }

    private async Task MoveRoundAsync(CancellationToken cancel)
    {
        IEnumerable<Activation> due = candidates.Take().Where(grain => IsDue(grain) && !underWay.ContainsKey(grain));
        Activation[] coldestFirst = [.. due.OrderBy(grain => grain.LastCallMs)];

        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = options.Value.MovesAtOnce };
        await Parallel.ForEachAsync(coldestFirst, atOnce, async (grain, _) =>
        {
            // An enumeration may never end, so grains that wait for the end of their sessions must not hold up the
            // others.
            bool waitsForSessions = grain.Work.UsesSessions && !grain.IsIdle;
            Task move = MoveAndCountAsync(grain, cancel);
            if (!waitsForSessions)
            {
                await move;
            }
        });
    }

    private async Task MoveAndCountAsync(Activation grain, CancellationToken cancel)
    {
        underWay[grain] = true;

        // A drain may be cancelled, or a rollout rolled back, in the middle of a round.
        MoveOutcome? outcome = null;
        if (!cancel.IsCancellationRequested && MayMove(grain))
        {
            outcome = await MoveAsync(grain, cancel);
        }
        if (outcome is { } ended)
        {
            outcomes.Count(grain, ended);
        }

        underWay.TryRemove(grain, out _);
        if (outcome is null)
        {
            candidates.PutOff(grain, isBusy: !grain.IsIdle);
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

    private bool MayLeaveNow(Activation grain)
    {
        if (!MayMove(grain) || MayHang(grain))
        {
            return false;
        }

        bool mayBeInSession = !grain.IsIdle && grain.Work.UsesSessions;
        return !mayBeInSession || destinations.IsUrgent(grain);
    }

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
        if (outcome == MoveOutcome.Moved && !outcomes.WasAccepted(grain))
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

    private void Rest(Activation grain) => restsUntilMs[grain.Id] = Environment.TickCount64 + RestMs;

    private bool MustEndHere(Activation grain) =>
        link.IsDraining
        && (!destinations.HasOffer(grain) || Environment.TickCount64 - drainsSinceMs > NewSiloPatienceMs);
}
