using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Runtime.GrainDirectory;
using Quark.Version.V1;

namespace Quark.Version.Orleans;

/// <summary>
/// Keeps the calls of stateless workers off silos that should be quiet: those that are staged, drain, or have a version that was
/// rolled back. A cordoned silo keeps its workers, because its grains still call them.
/// </summary>
internal sealed class StatelessWorkers(IServiceProvider services, SiloChoice choice, GrainClasses classes, ILocalSiloDetails local)
{
    private string[]? types;
    private string[] sentAway = [];

    /// <summary>The result is empty if all these silos should be quiet.</summary>
    public SiloAddress[] Narrow(GrainId worker, SiloAddress[] compatible)
    {
        if (classes.Find(worker.Type) is null && compatible.Contains(local.SiloAddress))
        {
            return compatible; // Orleans' own
        }
        FollowChange(); // Otherwise a short drain could end unnoticed, and the address of the other silo would stay.
        return Array.FindAll(compatible, silo => !ShouldBeQuiet(worker.Type, silo));
    }

    /// <summary>Orleans places a worker once, and then uses that address. So the addresses must go when this silo becomes quiet or wakes.</summary>
    public void FollowChange()
    {
        types ??= [.. classes.All.Where(grainClass => grainClass.Type.IsDefined(typeof(StatelessWorkerAttribute), inherit: true)).Select(each => each.ActorType)];
        string[] now = Array.FindAll(types, type => ShouldBeQuiet(GrainType.Create(type), local.SiloAddress));
        if (!now.SequenceEqual(Interlocked.Exchange(ref sentAway, now)))
        {
            var cache = services.GetRequiredService<IGrainDirectoryCache>();
            foreach (var (address, _) in cache.KeyValues.Where(entry => types.Contains(classes.Find(entry.ActivationAddress.GrainId.Type)?.ActorType)).ToList())
            {
                cache.Remove(address.GrainId);
            }
        }
    }

    private bool ShouldBeQuiet(GrainType type, SiloAddress silo) =>
        choice.SchedulingOf(silo) is Scheduling.Staged or Scheduling.Draining || choice.IsRolledBack(type, silo);
}
