using System.Collections.Concurrent;

namespace Quark.Version.Orleans;

/// <summary>
/// Finds the grains that should move.
/// It looks at all grains only when the cluster has changed, or while the silo drains.
/// In between, it looks at those that are new or have changed, and now and then at those whose move was put off.
/// </summary>
internal sealed class MoveCandidates(
    Activations activations,
    Destinations destinations,
    StayingGrains staying,
    TrackerLink link,
    IClusterMembershipService membership,
    IClusterManifestProvider manifests
)
{
    private const long RetryMs = 30_000;

    private readonly ConcurrentDictionary<Activation, bool> putOff = new();
    private object? seenCluster;
    private HashSet<string> typesWithDestination = [];
    private long nextRetryMs;

    /// <summary>
    /// Offers the grain again after a while, even if nothing changes.
    /// A busy grain comes next round, or it would miss idle moments.
    /// </summary>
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
        staying.Refresh();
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
            return FindAll();
        }

        if (Environment.TickCount64 >= nextRetryMs)
        {
            nextRetryMs = Environment.TickCount64 + RetryMs;
            grains = grains.Union([.. putOff.Keys.Where(grain => putOff.TryRemove(grain, out _))]);
        }
        return grains.Where(IsCandidate);
    }

    private Activation[] FindAll()
    {
        var active = membership.CurrentSnapshot.Members.Values.Where(silo => silo.Status == SiloStatus.Active);
        typesWithDestination = destinations.TypesWithDestination([.. active.Select(silo => silo.SiloAddress)]);

        Activation[] misplaced = [];
        if (typesWithDestination.Count > 0 || link.IsClosed)
        {
            misplaced = [.. activations.All.Where(IsCandidate)];
        }

        staying.Find(typesWithDestination);
        return misplaced;
    }

    private bool IsCandidate(Activation grain) =>
        (grain.FoundSiloClosed || typesWithDestination.Contains(grain.Class.ActorType))
        && destinations.IsMisplaced(grain);
}
