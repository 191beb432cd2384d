using System.Collections.Concurrent;
using Quark.Version.V1;

namespace Quark.Version.Orleans;

/// <summary>
/// The application's grains on this silo, without stateless workers. Orleans' own list is not public.
/// </summary>
internal sealed class Activations : IActivationWorkingSetObserver
{
    private const long HotMs = 10_000;
    private readonly ConcurrentDictionary<object, Activation> byContext = new(ReferenceEqualityComparer.Instance);
    private readonly ConcurrentDictionary<Activation, bool> changed = new();
    private readonly ConcurrentDictionary<Activation, long> inTransit = new();

    /// <summary>Rings when there may be grains to move.</summary>
    public Alarm Alarm { get; } = new();

    public IEnumerable<Activation> All => byContext.Select(entry => entry.Value);

    /// <summary>The grains that are starting, or that the package has asked to leave, and since when.</summary>
    public IEnumerable<KeyValuePair<Activation, long>> InTransit => inTransit;

    public void Add(IGrainContext context, Activation grain)
    {
        inTransit[grain] = grain.CameMs;
        byContext[context] = grain;
    }

    public Activation? Find(object context) => byContext.GetValueOrDefault(context);

    /// <summary>Notes that the grain may have to move now, although the cluster is as before.</summary>
    public void NoteChange(Activation grain) => changed[grain] = true;

    public Activation[] TakeChanged() => [.. changed.Keys.Where(grain => changed.TryRemove(grain, out _))];

    public Activity Report()
    {
        var activity = new Activity();
        long hotSince = Environment.TickCount64 - HotMs;
        foreach (Activation grain in All)
        {
            activity.Actors++;
            activity.HotActors += grain.LastCallMs >= hotSince ? 1u : 0u;
            activity.CallsInFlight += (uint)grain.CallsInFlight;
        }
        return activity;
    }

    void IActivationWorkingSetObserver.OnAdded(IActivationWorkingSetMember member)
    {
        if (Find(member) is not { WasActivated: false } grain)
        {
            return;
        }

        inTransit.TryRemove(grain, out _);
        grain.WasActivated = true;
        NoteChange(grain);
        if (grain.StrayedIn is not null)
        {
            Alarm.Ring();
        }
    }

    void IActivationWorkingSetObserver.OnDeactivating(IActivationWorkingSetMember member)
    {
        if (Find(member) is not { } grain)
        {
            return;
        }

        grain.IsLeaving = true;
        if (grain.WasAskedToLeave)
        {
            inTransit[grain] = Environment.TickCount64;
        }
    }

    void IActivationWorkingSetObserver.OnDeactivated(IActivationWorkingSetMember member)
    {
        if (!byContext.TryRemove(member, out Activation? grain))
        {
            return;
        }

        inTransit.TryRemove(grain, out _);

        // No call filter sees the calls of a grain that cannot start, but it speaks against the version just as much.
        if (!grain.WasActivated)
        {
            grain.Counter.CountFailure();
        }
    }
}
