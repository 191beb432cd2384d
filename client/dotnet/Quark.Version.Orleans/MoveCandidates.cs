using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Quark.Version.Orleans;

/// <summary>
/// Finds the grains that should move. It looks at all grains only when the cluster has changed, or while the silo drains.
/// In between, it looks at those that are new or have changed, and now and then at those whose move was put off.
/// </summary>
internal sealed class MoveCandidates(
    Activations activations, Destinations destinations, TrackerLink link, IClusterMembershipService membership, IClusterManifestProvider manifests,
    ILogger<GrainMover> logger)
{
    private const long RetryMs = 30_000;

    private readonly ConcurrentDictionary<Activation, bool> putOff = new();
    private object? seenCluster;
    private HashSet<string> typesWithDestination = [];
    private long nextRetryMs;
    private int lastHeld;

    /// <summary>Offers the grain again after a while, even if nothing changes. A busy grain comes next round, or it would miss idle moments.</summary>
    public void PutOff(Activation grain, bool isBusy)
    {
        if (isBusy)
        {
            activations.NoteChange(grain);
        }
        else
        {
            putOff[grain] = true;
        }
    }

    public IEnumerable<Activation> Take()
    {
        IEnumerable<Activation> grains = activations.TakeChanged();
        if (link.IsDraining || !link.Watch.IsLive)
        {
            seenCluster = null;
            putOff.Clear();
            return link.IsDraining ? activations.All : [];
        }
        object cluster = (link.Snapshot, membership.CurrentSnapshot.Version, manifests.Current.Version);
        if (!cluster.Equals(seenCluster))
        {
            seenCluster = cluster;
            putOff.Clear();
            typesWithDestination = destinations.TypesWithDestination(
                [.. membership.CurrentSnapshot.Members.Values.Where(silo => silo.Status == SiloStatus.Active).Select(silo => silo.SiloAddress)]);
            Activation[] misplaced = typesWithDestination.Count > 0 || link.IsClosed ? [.. activations.All.Where(IsCandidate)] : [];
            LogHeld(misplaced);
            return misplaced;
        }
        if (Environment.TickCount64 >= nextRetryMs)
        {
            nextRetryMs = Environment.TickCount64 + RetryMs;
            grains = grains.Union([.. putOff.Keys.Where(grain => putOff.TryRemove(grain, out _))]);
        }
        return grains.Where(IsCandidate);
    }

    private bool IsCandidate(Activation grain) =>
        (grain.FoundSiloClosed || typesWithDestination.Contains(grain.Class.ActorType)) && destinations.IsMisplaced(grain);

    private void LogHeld(Activation[] misplaced)
    {
        Activation[] held = Array.FindAll(misplaced, destinations.IsHeld);
        if (held.Length > 0 && held.Length != lastHeld)
        {
            logger.LogInformation("{Grains} grains of {Types} stay on this silo because of their timers, their observers or the option RolloutMoves. "
                + "A drain moves them", held.Length, string.Join(", ", held.Select(grain => grain.Class.ActorType).Distinct().Order()));
        }
        lastHeld = held.Length;
    }
}
