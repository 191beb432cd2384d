using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// Counts the failed activations that <see cref="Activations"/> never hears of: a constructor throws, or a stateless
/// worker does not start. No call filter sees the calls that wait for such a grain.
/// </summary>
internal sealed class FailedStarts(IServiceProvider services, GrainClasses classes, TrackerLink link)
    : IActivationWorkingSetObserver
{
    private readonly Lazy<PlacementStrategyResolver> strategies = new(
        services.GetRequiredService<PlacementStrategyResolver>
    );

    private readonly ConcurrentDictionary<object, bool> startedWorkers = new(ReferenceEqualityComparer.Instance);

    public void OnAdded(IActivationWorkingSetMember member)
    {
        if (member is IGrainContext grain && IsWorker(grain))
        {
            startedWorkers[grain] = true;
        }
    }

    public void OnDeactivated(IActivationWorkingSetMember member)
    {
        if (member is not IGrainContext grain || startedWorkers.TryRemove(grain, out _))
        {
            return;
        }

        bool neverStarted = grain.GrainInstance is null || IsWorker(grain);
        if (neverStarted && classes.Find(grain.GrainId.Type) is { } grainClass)
        {
            link.Lease.Calls(grainClass.ActorType).CountFailure();
        }
    }

    private bool IsWorker(IGrainContext grain) =>
        !strategies.Value.GetPlacementStrategy(grain.GrainId.Type).IsUsingGrainDirectory;
}
