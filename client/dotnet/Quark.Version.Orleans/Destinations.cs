using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// Says which grains should leave this silo, and where they go. This is decided before a grain is touched, because
/// Orleans deactivates a migrating grain first, and drops its state if it then finds no other silo.
/// </summary>
internal sealed class Destinations(
    IPlacementContext placement,
    IServiceProvider services,
    TrackerLink link,
    SiloChoice choice,
    GrainClasses classes,
    ManifestVersions versions,
    FragileGrains fragile,
    PlacementStrategyResolver strategies,
    IOptions<QuarkVersionOptions> options
)
{
    /// <summary>
    /// The types that may have grains which belong to another build or version, if one of these silos could take such
    /// grains.
    /// </summary>
    public HashSet<string> TypesWithDestination(SiloAddress[] silos)
    {
        bool HasDestination(GrainClass grainClass) => HasOtherBuild(grainClass) || HasOtherVersion(grainClass, silos);
        return [.. classes.All.Where(HasDestination).Select(grainClass => grainClass.ActorType)];
    }

    public bool IsMisplaced(Activation grain)
    {
        if (link.IsDraining)
        {
            return true;
        }
        return !grain.Class.IsImmovable && (CameWhileClosed(grain) || BelongsElsewhere(grain));
    }

    /// <summary>The grain's slot belongs to another build or version.</summary>
    public bool BelongsElsewhere(Activation grain) => BelongsToOtherVersion(grain) || BelongsToOtherBuild(grain);

    /// <summary>
    /// The grain must leave even if that ends its running work: the silo goes away, or its code is bad.
    /// </summary>
    public bool IsUrgent(Activation grain) => link.IsDraining || link.IsRolledBack(grain.Class);

    /// <summary>The grain stays here although it is misplaced.</summary>
    public bool IsHeld(Activation grain) => WhyHeld(grain) is not null;

    /// <summary>Says why a rollout leaves such grains here, for people. Null if it may move the grain.</summary>
    public string? WhyHeld(Activation grain)
    {
        if (IsUrgent(grain))
        {
            return null;
        }
        if (grain.Class.IsImmovable)
        {
            return "they are [Immovable]";
        }

        return options.Value.RolloutMovesOf(grain.Class.ActorType) switch
        {
            RolloutMoves.None => "their option RolloutMoves is None",
            RolloutMoves.Safe when fragile.LossOf(grain) is { } loss && !fragile.MayMove(grain) =>
                $"a move would cost them their {loss}",
            _ => null,
        };
    }

    /// <summary>Whether the tracker offers another silo for the grain. Orleans may not know that silo yet.</summary>
    public bool HasOffer(Activation grain) =>
        ViewOf(grain.Class)?.Find(among: silo => silo.SiloId != link.Own?.SiloId).Count > 0;

    /// <summary>Lets the grain's own placement director choose. Null if no silo is better than this one.</summary>
    public async Task<SiloAddress?> ChooseAsync(Activation grain)
    {
        var target = new PlacementTarget(grain.Id, [], default, 0);
        SiloAddress[] compatible = placement.GetCompatibleSilos(target);
        SiloAddress[] others = Array.FindAll(compatible, silo => !silo.Equals(placement.LocalSilo));

        bool mustLeave = link.IsDraining || CameWhileClosed(grain);
        bool changesBuild = !mustLeave && BelongsToOtherBuild(grain);
        if (changesBuild)
        {
            // Another service may offer the type too, but this service's rollout must not send it grains.
            others = Array.FindAll(others, silo => IsBetterFor(grain, choice.BuildOn(silo)));
        }

        Allowed allowed = choice.Narrow(grain.Id, KeepServingCallers(grain, others));
        if (allowed.Silos.Length == 0 && link.IsDraining)
        {
            allowed = choice.Narrow(grain.Id, others);
        }

        bool isWorthMoving = allowed.HaveItsVersion || changesBuild || mustLeave;
        if (allowed.Silos.Length == 0 || !isWorthMoving)
        {
            return null;
        }

        PlacementStrategy strategy = strategies.GetPlacementStrategy(grain.Id.Type);
        var director = services.GetRequiredKeyedService<IPlacementDirector>(strategy.GetType());
        var narrowed = new NarrowedContext(placement, (_, _) => allowed.Silos);
        SiloAddress chosen = await director.OnAddActivation(strategy, target, narrowed);
        return allowed.Silos.Contains(chosen) ? chosen : null;
    }

    private bool HasOtherBuild(GrainClass grainClass) =>
        link.Build is { Record.Slots: < RolloutSlots.Slots } own
        && ViewOf(grainClass)!.Builds.Any(build => build != own && build.Service.Name == own.Service.Name);

    private bool HasOtherVersion(GrainClass grainClass, SiloAddress[] silos)
    {
        if (link.VersionsOf(grainClass) is not { Current: { } current } type)
        {
            return false;
        }

        ActorVersion?[] wanted = [current, type.Target ?? type.Overflow];
        return wanted.Any(version => version is not null && version != grainClass.Version && HasOpenSilo(version));

        bool HasOpenSilo(ActorVersion version) => silos.Any(silo => VersionOn(silo) == version && choice.IsOpen(silo));

        ActorVersion VersionOn(SiloAddress silo) => versions.On(silo, grainClass.ActorType) ?? current;
    }

    private bool BelongsToOtherBuild(Activation grain) =>
        ViewOf(grain.Class)?.Builds.Any(build => IsBetterFor(grain, build)) == true;

    private bool BelongsToOtherVersion(Activation grain)
    {
        if (link.VersionsOf(grain.Class) is not { } type)
        {
            return false;
        }

        ActorVersion? wanted = SiloChoice.VersionOf(type, grain.Id.Key.ToString()!);
        return wanted is not null && wanted != grain.Class.Version;
    }

    private bool IsBetterFor(Activation grain, ServiceBuild? build)
    {
        if (link.Build is not { } own || build is null)
        {
            return false;
        }

        int slot = RolloutSlots.Slot(grain.Class.ActorType, grain.Id.Key.ToString()!);
        return build.IsBetterThan(own, slot);
    }

    private bool CameWhileClosed(Activation grain) => grain.FoundSiloClosed && link.IsClosed;

    private ActorTypeView? ViewOf(GrainClass grainClass) => link.Snapshot?.ActorType(grainClass.ActorType);

    /// <summary>
    /// A stray grain may be here because a caller needs this silo's interface version.
    /// Orleans would bring it back from any silo that cannot serve this version, again and again.
    /// </summary>
    private SiloAddress[] KeepServingCallers(Activation grain, SiloAddress[] silos)
    {
        if (grain.StrayedIn is { } rollout && rollout == link.RolloutOf(grain.Class))
        {
            foreach (var (type, version) in grain.Class.Interfaces)
            {
                var target = new PlacementTarget(grain.Id, [], type, version);
                silos = [.. silos.Intersect(placement.GetCompatibleSilos(target))];
            }
        }
        return silos;
    }
}
