using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// Says which grains should leave this silo, and where they go. This is decided before a grain is touched, because Orleans
/// deactivates a migrating grain first, and drops its state if it then finds no other silo.
/// </summary>
internal sealed class Destinations(IServiceProvider services, TrackerLink link, SiloChoice choice, GrainClasses classes, PlacementStrategyResolver strategies)
{
    // Orleans registers its placement context under no other public type.
    private readonly Lazy<IPlacementContext> placement =
        new(() => services.GetServices<ILifecycleParticipant<ISiloLifecycle>>().OfType<IPlacementContext>().FirstOrDefault()
            ?? throw new NotSupportedException("This version of Orleans has no placement context that Quark.Version.Orleans can use"));

    /// <summary>False if no grain can be misplaced, so that nobody needs to look at each.</summary>
    public bool MayHaveMisplaced => link.IsDraining || link.IsClosed || classes.All.Any(grainClass =>
        ViewOf(grainClass) is { Current: not null } type && ((type.Target ?? type.Overflow) is not null || type.Current != grainClass.Version));

    /// <summary>Fails the start of the silo, and not its first drain, if Orleans has changed.</summary>
    public void CheckOrleans() => _ = placement.Value;

    // With an old snapshot, this silo could send back the grains that others send here.
    public bool IsMisplaced(Activation grain) => link.IsDraining || (link.Watch.IsLive && !grain.Class.IsImmovable
        && (CameWhileClosed(grain) || (ViewOf(grain.Class)?.VersionOf(grain.Id.Key.ToString()!) ?? grain.Class.Version) != grain.Class.Version));

    /// <summary>Whether the tracker offers another silo for the grain. Orleans may not know that silo yet.</summary>
    public bool HasOffer(Activation grain) => ViewOf(grain.Class)?.Find(among: silo => silo.SiloId != link.Own?.SiloId).Count > 0;

    /// <summary>Lets the grain's own placement director choose. Null if no silo is better than this one.</summary>
    public async Task<SiloAddress?> ChooseAsync(Activation grain)
    {
        IPlacementContext context = placement.Value;
        var target = new PlacementTarget(grain.Id, [], default, 0);
        SiloAddress[] others = Array.FindAll(context.GetCompatibleSilos(target), silo => !silo.Equals(context.LocalSilo));
        Allowed allowed = choice.Narrow(grain.Id, KeepServingCallers(grain, others));
        if (allowed.Silos.Length == 0 && link.IsDraining)
        {
            allowed = choice.Narrow(grain.Id, others);
        }
        if (allowed.Silos.Length == 0 || !(allowed.HaveItsVersion || link.IsDraining || CameWhileClosed(grain)))
        {
            return null;
        }
        PlacementStrategy strategy = strategies.GetPlacementStrategy(grain.Id.Type);
        var director = services.GetRequiredKeyedService<IPlacementDirector>(strategy.GetType());
        SiloAddress chosen = await director.OnAddActivation(strategy, target, new NarrowedContext(context, (_, _) => allowed.Silos));
        return allowed.Silos.Contains(chosen) ? chosen : null;
    }

    private bool CameWhileClosed(Activation grain) => grain.FoundSiloClosed && link.IsClosed;

    private ActorTypeView? ViewOf(GrainClass grainClass) => link.Snapshot?.ActorType(grainClass.ActorType);

    /// <summary>
    /// A stray grain may be here because a caller needs this silo's interface version. Orleans would bring it back from any silo
    /// that cannot serve this version, again and again.
    /// </summary>
    private SiloAddress[] KeepServingCallers(Activation grain, SiloAddress[] silos)
    {
        if (grain.StrayedIn is { } rollout && rollout == ViewOf(grain.Class)?.Rollout)
        {
            foreach (var (type, version) in grain.Class.Interfaces)
            {
                silos = [.. silos.Intersect(placement.Value.GetCompatibleSilos(new PlacementTarget(grain.Id, [], type, version)))];
            }
        }
        return silos;
    }
}
