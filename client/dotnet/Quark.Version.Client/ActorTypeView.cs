using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>A silo, and the version at which it serves an actor type.</summary>
public sealed record Offer(SiloInfo Silo, ActorVersion Version)
{
    /// <summary>Null if the silo belongs to no service.</summary>
    public ServiceBuild? Build { get; init; }

    /// <summary>
    /// Whether the type's current version, target and rolled back versions apply to the silo.
    /// They do unless it names a service.
    /// </summary>
    public bool FollowsType => Build is null or { Record.Unnamed: true };
}

/// <summary>
/// What a snapshot knows of one actor type.
/// The rules are those of common/rules/placement.c for a find without a version.
/// </summary>
public sealed class ActorTypeView
{
    // The state has this in place of a rollout's number while the current version overflows.
    private const ulong OverflowNumber = uint.MaxValue;

    private readonly ActorTypeState state;
    private readonly bool hasState;
    private readonly Selector selector;
    private readonly ActorVersion[] rolledBack;
    private readonly Offer[] eligible;

    internal ActorTypeView(string name, ActorTypeState? record, Selector selector, ClusterSnapshot snapshot)
    {
        state = record ?? new ActorTypeState { ActorType = name };
        hasState = record is not null;
        this.selector = selector;

        Current = state.CurrentVersion.Length > 0 ? ActorVersion.Parse(state.CurrentVersion) : null;
        Target = Rollout > 0 ? ActorVersion.Parse(state.TargetVersion) : null;
        Overflow = state.Rollout != Rollout ? ActorVersion.Parse(state.TargetVersion) : null;
        rolledBack = [.. state.RolledBackVersions.Select(ActorVersion.Parse)];

        eligible = EligibleOffers(name, snapshot);
        IEnumerable<Offer> trusted = eligible.Where(offer => !offer.Silo.Suspect);
        Builds = [.. trusted.Select(offer => offer.Build).OfType<ServiceBuild>().Distinct()];
    }

    /// <summary>The order in which versions and builds stand in for the one that an actor belongs to.</summary>
    private enum Turn
    {
        Current,
        Any,
        Target,
        Third,
        RolledBack,
    }

    /// <summary>The current version. Null if the type never had a rollout.</summary>
    public ActorVersion? Current { get; }

    /// <summary>The target of the open rollout. Null if none is open.</summary>
    public ActorVersion? Target { get; }

    /// <summary>
    /// The version that takes a share of the actors because the current version has too few silos.
    /// Null if there is none.
    /// </summary>
    public ActorVersion? Overflow { get; }

    /// <summary>The number of the open rollout, or 0.</summary>
    public ulong Rollout => state.Rollout == OverflowNumber || state.Overflows ? 0 : state.Rollout;

    /// <summary>The builds of services that have a silo for this type, apart from suspect silos.</summary>
    public IReadOnlyList<ServiceBuild> Builds { get; }

    /// <summary>Whether the version was rolled back, and no rollout has brought it back since.</summary>
    public bool IsRolledBack(ActorVersion version) =>
        version != Current && version != Target && rolledBack.Contains(version);

    /// <summary>
    /// The version that the actor belongs to, among silos without a service.
    /// Null if the type never had a rollout, or if the id is empty.
    /// </summary>
    public ActorVersion? VersionOf(string actorId)
    {
        if (actorId.Length == 0)
        {
            return null;
        }

        bool isTaken =
            state.Rollout > 0
            && RolloutSlots.Takes(state.Rollout, state.BasisPoints, RolloutSlots.Slot(state.ActorType, actorId));
        if (!isTaken)
        {
            return Current;
        }
        return Target ?? Overflow;
    }

    /// <summary>
    /// The silos that the tracker offers for this actor to a caller who names no version, in the order of their ids.
    /// </summary>
    /// <remarks>It ignores homes. Ask the tracker for the holder of a homed actor.</remarks>
    /// <param name="actorId">In a rollout or an overflow, it decides the version and the build. May be empty.</param>
    /// <param name="among">Answers as if only these silos existed.</param>
    public IReadOnlyList<Offer> Find(string actorId = "", Func<SiloInfo, bool>? among = null) =>
        Choose(actorId, among, onlyFirstTurn: false);

    /// <summary>Those silos of <see cref="Find"/> that may get a new activation.</summary>
    /// <remarks>
    /// If no silo has the actor's version, a find may offer several other versions. This keeps the first kind that has
    /// a silo: the current version, the target of the open rollout, other versions, versions that were rolled back.
    /// </remarks>
    public IReadOnlyList<Offer> FindBest(string actorId = "", Func<SiloInfo, bool>? among = null) =>
        Choose(actorId, among, onlyFirstTurn: true);

    private Offer[] EligibleOffers(string name, ClusterSnapshot snapshot)
    {
        IEnumerable<SiloInfo> silos = snapshot.Silos.Where(IsEligible);
        return [.. silos.OrderBy(silo => silo.SiloId, StringComparer.Ordinal).Select(OfferOf).Where(HasItsStates)];

        Offer OfferOf(SiloInfo silo) =>
            new(silo, ActorVersion.Parse(silo.ActorTypeVersions[name].Version)) { Build = snapshot.BuildOf(silo) };

        bool HasItsStates(Offer offer) =>
            offer.Build is not { Record.LacksStates: true } || offer.Silo.ActorTypeVersions[name].StateSchema is null;
    }

    private Offer[] Choose(string actorId, Func<SiloInfo, bool>? among, bool onlyFirstTurn)
    {
        ActorVersion? wanted = VersionOf(actorId);
        Offer[] offers = eligible;
        if (among is not null)
        {
            offers = Array.FindAll(offers, offer => among(offer.Silo));
        }

        offers = Prefer(offers, offer => !offer.Silo.Suspect);
        offers = KeepBestBuilds(offers, actorId);
        if (offers.Any(offer => offer.FollowsType && offer.Version == wanted))
        {
            offers = Array.FindAll(offers, offer => !offer.FollowsType || offer.Version == wanted);
        }

        bool selects = selector is Selector.Latest or Selector.Minimum;
        if (!selects && !onlyFirstTurn)
        {
            return offers;
        }

        Turn best = selector == Selector.Latest || wanted is not null ? Turn.Current : Turn.Any;
        bool hasActor = actorId.Length > 0;
        Turn? first = offers.Min(offer => (Turn?)TurnOf(offer, best, hasActor));
        Offer[] firstOffers = Array.FindAll(offers, offer => TurnOf(offer, best, hasActor) == first);
        if (!selects)
        {
            return firstOffers;
        }

        ActorVersion? selected = SelectVersion(firstOffers);
        return Array.FindAll(onlyFirstTurn ? firstOffers : offers, offer => offer.Version == selected);
    }

    private ActorVersion? SelectVersion(Offer[] offers)
    {
        if (selector == Selector.Latest)
        {
            return offers.Max(offer => offer.Version);
        }
        return offers.Min(offer => offer.Version);
    }

    /// <summary>
    /// Keeps the best build of each service, and all silos without a service.
    /// An unproven build that lacks the slot is the last resort.
    /// </summary>
    private Offer[] KeepBestBuilds(Offer[] offers, string actorId)
    {
        ServiceBuild[] builds = [.. offers.Select(offer => offer.Build).OfType<ServiceBuild>().Distinct()];
        if (builds is [] or [{ Record.Standing: Standing.Proven }])
        {
            return offers;
        }

        int? slot = actorId.Length > 0 ? RolloutSlots.Slot(state.ActorType, actorId) : null;
        ServiceBuild[] worse = Array.FindAll(builds, build => builds.Any(other => other.IsBetterThan(build, slot)));
        Offer[] best = Array.FindAll(offers, offer => !worse.Contains(offer.Build));
        return Prefer(best, offer =>
            offer.Build is null or { Record.Standing: Standing.Proven } || offer.Build.Has(slot)
        );
    }

    private Turn TurnOf(Offer offer, Turn best, bool hasActor)
    {
        Turn ofBuild = offer.Build switch
        {
            _ when hasActor => best,
            null or { IsCurrent: true } => best,
            { IsTarget: true } => Turn.Target,
            { Record.Standing: Standing.Proven } => Turn.Any,
            { Record.Standing: Standing.Rejected } => Turn.RolledBack,
            _ => Turn.Third,
        };

        Turn ofVersion = offer.Version switch
        {
            var version when !offer.FollowsType || !hasState || version == Current => best,
            var version when version == Target => Turn.Target,
            var version when IsRolledBack(version) => Turn.RolledBack,
            _ => Target is null ? Turn.Any : Turn.Third,
        };

        return ofBuild > ofVersion ? ofBuild : ofVersion;
    }

    private static Offer[] Prefer(Offer[] offers, Predicate<Offer> isBetter) =>
        Array.FindAll(offers, isBetter) is { Length: > 0 } better ? better : offers;

    private bool IsEligible(SiloInfo silo) =>
        silo is { Status: SiloStatus.Active, Scheduling: Scheduling.Schedulable or Scheduling.Unspecified }
        && silo.ActorTypeVersions.TryGetValue(state.ActorType, out AssemblyVersionInfo? offered)
        && (state.StateFloor == 0 || offered.StateSchema is null || Reads(offered.StateSchema, state.StateFloor));

    // A silo can also read what it writes.
    private static bool Reads(StateSchema schema, uint number)
    {
        uint oldest = schema.Writes > 0 ? Math.Min(schema.ReadsMin, schema.Writes) : schema.ReadsMin;
        uint newest = Math.Max(schema.ReadsMax, schema.Writes);
        return oldest <= number && number <= newest;
    }
}
