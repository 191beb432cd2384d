using System.Collections.Concurrent;
using Quark.Version.V1;

namespace Quark.Version.Orleans;

/// <summary>
/// The silos that may get a grain, and whether they have the build or the version that the grain belongs to.
/// </summary>
internal readonly record struct Allowed(SiloAddress[] Silos, bool HaveItsVersion);

/// <summary>Says which of Orleans' silos the tracker allows for a grain. It only reads the snapshot.</summary>
internal sealed class SiloChoice(TrackerLink link, ManifestVersions versions, ILocalSiloDetails local)
{
    private volatile Registered? registered;

    /// <summary>The result is empty if the tracker allows none of the silos.</summary>
    public Allowed Narrow(GrainId grain, SiloAddress[] compatible)
    {
        if (link.IsStopping)
        {
            compatible = Array.FindAll(compatible, silo => !silo.Equals(local.SiloAddress));
        }
        if (link.Snapshot is not { } snapshot)
        {
            return new(compatible, false);
        }
        Registered known = RegisteredIn(snapshot);
        string actorType = GrainClasses.ActorType(grain.Type);
        if (!known.ActorTypes.Contains(actorType))
        {
            return new(compatible, false); // such as Orleans' own grains
        }
        ActorTypeView type = snapshot.ActorType(actorType);
        string key = grain.Key.ToString()!;
        ActorVersion? wanted = VersionOf(type, key);
        int slot = RolloutSlots.Slot(actorType, key);
        HashSet<string?> ids = [.. compatible.Select(known.IdOf)];
        IReadOnlyList<Offer> offers = type.FindBest(key, silo => ids.Contains(silo.SiloId));
        Offer[] owners =
        [
            .. offers.Where(offer =>
                offer.Build?.Has(slot) != false && (!offer.FollowsType || (wanted ?? offer.Version) == offer.Version)
            ),
        ];
        HashSet<string> owning = [.. owners.Select(offer => offer.Silo.SiloId)];
        SiloAddress[] withItsVersion = Array.FindAll(compatible, silo =>
            known.IdOf(silo) is { } id ? owning.Contains(id) : OwnsWithoutRecord(silo)
        );
        if (withItsVersion.Length > 0)
        {
            return new(withItsVersion, true);
        }
        HashSet<string> offered = [.. offers.Select(offer => offer.Silo.SiloId)];
        return new(Array.FindAll(compatible, silo => known.IdOf(silo) is not { } id || offered.Contains(id)), false);

        bool OwnsWithoutRecord(SiloAddress silo)
        {
            if (versions.BuildOn(silo, actorType) is { } name && snapshot.Service(name.Service) is not null)
            {
                return type.Builds.Any(build =>
                    new BuildName(build.Service.Name, build.Record.BuildId) == name && build.Has(slot)
                );
            }
            // Silos without the package came before it, so they count as silos of the current build or version.
            // When no rollout is open, registered silos of that version are better, because the others may have the
            // version before it.
            return wanted is null
                ? owners.Any(offer => offer.Build is null or { IsCurrent: true })
                : (
                    versions.On(silo, actorType)
                    ?? (type.Target is not null || owners.Length == 0 ? type.Current : null)
                ) == wanted;
        }
    }

    /// <summary>The version that the grain belongs to. Null if the type never had a rollout.</summary>
    /// <remarks>
    /// The tracker leaves grains with a rolled-back version if it sees no silo of the current one.
    /// But it does not see silos without the package.
    /// </remarks>
    public static ActorVersion? VersionOf(ActorTypeView type, string key)
    {
        ActorVersion? version = type.VersionOf(key);
        return version is { } given && type.IsRolledBack(given) && !HasCurrent(type) ? type.Current : version;
    }

    /// <summary>Null if the silo has no record, or belongs to no service.</summary>
    public ServiceBuild? BuildOn(SiloAddress silo) =>
        link.Snapshot is { } snapshot && RegisteredIn(snapshot).IdOf(silo) is { } id
            ? snapshot.BuildOf(snapshot.Silo(id)!)
            : null;

    /// <summary>A silo without a record is schedulable.</summary>
    public Scheduling SchedulingOf(SiloAddress silo) =>
        link.IsStopping && silo.Equals(local.SiloAddress) ? Scheduling.Draining
        : link.Snapshot is { } snapshot && RegisteredIn(snapshot).IdOf(silo) is { } id ? snapshot.Silo(id)!.Scheduling
        : Scheduling.Schedulable;

    public bool IsOpen(SiloAddress silo) => SchedulingOf(silo) is Scheduling.Schedulable or Scheduling.Unspecified;

    public bool Drains(SiloAddress silo) =>
        link.Snapshot is { } snapshot
        && RegisteredIn(snapshot).Draining is { Count: > 0 } draining
        && draining.Contains(silo.ToParsableString());

    /// <summary>
    /// Whether the silo's build or its version of the type was rolled back, and a proven one has a silo for its grains.
    /// </summary>
    public bool IsRolledBack(GrainType type, SiloAddress silo) =>
        link.Snapshot is { } snapshot
        && RegisteredIn(snapshot).RolledBack(type) is { Count: > 0 } rolledBack
        && rolledBack.Contains(silo.ToParsableString());

    private static bool HasCurrent(ActorTypeView type) =>
        type.Find().Any(offer => offer.FollowsType && offer.Version == type.Current);

    private Registered RegisteredIn(ClusterSnapshot snapshot) =>
        registered is { } last && last.Snapshot == snapshot ? last : registered = new Registered(snapshot);

    /// <summary>A snapshot's actor types, and the ids of its silos by their addresses in Orleans.</summary>
    private sealed class Registered
    {
        private readonly Dictionary<string, string> ids = [];
        private readonly ConcurrentDictionary<GrainType, HashSet<string?>> rolledBack = new();

        public Registered(ClusterSnapshot snapshot)
        {
            Snapshot = snapshot;
            foreach (SiloInfo silo in snapshot.Silos)
            {
                ids[SiloRecord.AddressOf(silo) ?? ""] = silo.SiloId;
                ActorTypes.UnionWith(silo.ActorTypeVersions.Keys);
                if (silo is { Scheduling: Scheduling.Draining, Status: not V1.SiloStatus.Dead })
                {
                    Draining.Add(SiloRecord.AddressOf(silo));
                }
            }
        }

        public ClusterSnapshot Snapshot { get; }

        public HashSet<string> ActorTypes { get; } = [];

        public HashSet<string?> Draining { get; } = [];

        public HashSet<string?> RolledBack(GrainType grainType) =>
            rolledBack.GetOrAdd(
                grainType,
                static (grainType, snapshot) =>
                {
                    string name = GrainClasses.ActorType(grainType);
                    ActorTypeView type = snapshot.ActorType(name);
                    bool hasCurrent = HasCurrent(type);
                    bool IsRolledBack(SiloInfo silo) =>
                        silo.ActorTypeVersions.GetValueOrDefault(name) is { } offered
                        && snapshot.BuildOf(silo) switch
                        {
                            { Record.Standing: Standing.Rejected } own => type.Builds.Any(build =>
                                build.Record.Standing == Standing.Proven && build.Service.Name == own.Service.Name
                            ),
                            { Record.Unnamed: false } => false,
                            _ => hasCurrent && type.IsRolledBack(ActorVersion.Parse(offered.Version)),
                        };
                    return [.. snapshot.Silos.Where(IsRolledBack).Select(SiloRecord.AddressOf)];
                },
                Snapshot
            );

        /// <summary>Null if the silo has no record.</summary>
        public string? IdOf(SiloAddress silo) => ids.GetValueOrDefault(silo.ToParsableString());
    }
}
