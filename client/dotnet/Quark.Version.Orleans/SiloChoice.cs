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
            return new(compatible, HaveItsVersion: false);
        }

        Registered known = RegisteredIn(snapshot);
        string actorType = GrainClasses.ActorType(grain.Type);
        if (!known.ActorTypes.Contains(actorType))
        {
            return new(compatible, HaveItsVersion: false); // such as Orleans' own grains
        }

        ActorTypeView type = snapshot.ActorType(actorType);
        string key = grain.Key.ToString()!;
        var place = new Place(actorType, type, VersionOf(type, key), RolloutSlots.Slot(actorType, key));

        HashSet<string?> ids = [.. compatible.Select(known.IdOf)];
        IReadOnlyList<Offer> offers = type.FindBest(key, silo => ids.Contains(silo.SiloId));

        // The best silos have the build or the version that the grain belongs to.
        Offer[] owners = [.. offers.Where(offer => place.BelongsTo(offer))];
        HashSet<string> owning = [.. owners.Select(offer => offer.Silo.SiloId)];
        SiloAddress[] withItsVersion = Array.FindAll(compatible, Owns);
        if (withItsVersion.Length > 0)
        {
            return new(withItsVersion, HaveItsVersion: true);
        }

        // Otherwise the grain may go to any silo that the tracker offers, or that has no record.
        HashSet<string> offered = [.. offers.Select(offer => offer.Silo.SiloId)];
        SiloAddress[] others = Array.FindAll(compatible, silo =>
            known.IdOf(silo) is not { } id || offered.Contains(id)
        );
        return new(others, HaveItsVersion: false);

        bool Owns(SiloAddress silo)
        {
            if (known.IdOf(silo) is { } id)
            {
                return owning.Contains(id);
            }
            return OwnsWithoutRecord(silo, place, owners, snapshot);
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
        if (version is not null && type.IsRolledBack(version) && !HasCurrent(type))
        {
            return type.Current;
        }
        return version;
    }

    /// <summary>Null if the silo has no record, or belongs to no service.</summary>
    public ServiceBuild? BuildOn(SiloAddress silo)
    {
        if (link.Snapshot is { } snapshot && RecordOf(silo, snapshot) is { } record)
        {
            return snapshot.BuildOf(record);
        }
        return null;
    }

    /// <summary>A silo without a record is schedulable.</summary>
    public Scheduling SchedulingOf(SiloAddress silo)
    {
        if (link.IsStopping && silo.Equals(local.SiloAddress))
        {
            return Scheduling.Draining;
        }
        if (link.Snapshot is { } snapshot && RecordOf(silo, snapshot) is { } record)
        {
            return record.Scheduling;
        }
        return Scheduling.Schedulable;
    }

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

    private static BuildName NameOf(ServiceBuild build) => new(build.Service.Name, build.Record.BuildId);

    private static bool HasCurrent(ActorTypeView type) =>
        type.Find().Any(offer => offer.FollowsType && offer.Version == type.Current);

    /// <summary>
    /// Whether the grain belongs on a silo that the tracker does not know, judged by Orleans' manifest.
    /// <paramref name="owners"/> are the registered silos on which it belongs.
    /// </summary>
    private bool OwnsWithoutRecord(SiloAddress silo, Place place, Offer[] owners, ClusterSnapshot snapshot)
    {
        if (versions.BuildOn(silo, place.ActorType) is { } name && snapshot.Service(name.Service) is not null)
        {
            return place.Type.Builds.Any(build => NameOf(build) == name && build.Has(place.Slot));
        }

        // Silos without the package came before it, so they count as silos of the current build or version.
        if (place.Version is null)
        {
            return owners.Any(offer => offer.Build is null or { IsCurrent: true });
        }
        if (versions.On(silo, place.ActorType) is { } version)
        {
            return version == place.Version;
        }

        // When no rollout is open, registered silos of the current version are better, because the others may have the
        // version before it.
        bool countsAsCurrent = place.Type.Target is not null || owners.Length == 0;
        return countsAsCurrent && place.Version == place.Type.Current;
    }

    private SiloInfo? RecordOf(SiloAddress silo, ClusterSnapshot snapshot) =>
        RegisteredIn(snapshot).IdOf(silo) is { } id ? snapshot.Silo(id) : null;

    private Registered RegisteredIn(ClusterSnapshot snapshot)
    {
        if (registered is { } last && last.Snapshot == snapshot)
        {
            return last;
        }

        var fresh = new Registered(snapshot);
        registered = fresh;
        return fresh;
    }

    /// <summary>The version and the slot of one grain. The version is null if any will do.</summary>
    private readonly record struct Place(string ActorType, ActorTypeView Type, ActorVersion? Version, int Slot)
    {
        public bool BelongsTo(Offer offer)
        {
            bool buildFits = offer.Build is null || offer.Build.Has(Slot);
            bool versionFits = !offer.FollowsType || Version is null || Version == offer.Version;
            return buildFits && versionFits;
        }
    }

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
            rolledBack.GetOrAdd(grainType, FindRolledBack, Snapshot);

        /// <summary>Null if the silo has no record.</summary>
        public string? IdOf(SiloAddress silo) => ids.GetValueOrDefault(silo.ToParsableString());

        private static HashSet<string?> FindRolledBack(GrainType grainType, ClusterSnapshot snapshot)
        {
            string name = GrainClasses.ActorType(grainType);
            ActorTypeView type = snapshot.ActorType(name);
            bool hasCurrent = HasCurrent(type);
            return [.. snapshot.Silos.Where(IsRolledBack).Select(SiloRecord.AddressOf)];

            bool IsRolledBack(SiloInfo silo)
            {
                if (silo.ActorTypeVersions.GetValueOrDefault(name) is not { } offered)
                {
                    return false;
                }

                return snapshot.BuildOf(silo) switch
                {
                    { Record.Standing: Standing.Rejected } own => HasProvenBuild(own.Service.Name),
                    { Record.Unnamed: false } => false,
                    _ => hasCurrent && type.IsRolledBack(ActorVersion.Parse(offered.Version)),
                };
            }

            bool HasProvenBuild(string service) =>
                type.Builds.Any(build => build.Record.Standing == Standing.Proven && build.Service.Name == service);
        }
    }
}
