using Microsoft.Extensions.Logging;

namespace Quark.Version.Orleans;

/// <summary>
/// Says which grains stay on this silo although they belong to another build or version.
/// It says so in the log, and during a rollout in the label <c>qvt.staying</c>.
/// If a step waits because the new build gets no calls of such a type, the tracker gives the label's reason.
/// </summary>
internal sealed class StayingGrains(
    Activations activations,
    Destinations destinations,
    TrackerLink link,
    ILogger<GrainMover> logger
)
{
    // The label must stay far below the tracker's limit, even with a thousand types.
    private const int MostTypesInLabel = 32;

    private Group[] groups = [];

    /// <summary>Looks at all grains of these types. Call it when the cluster has changed.</summary>
    public void Find(HashSet<string> types)
    {
        IEnumerable<Activation> grains = types.Count > 0 ? activations.All : [];
        Group[] found =
        [
            .. from grain in grains
            where types.Contains(grain.Class.ActorType)
            let why = destinations.WhyHeld(grain)
            where why is not null && destinations.BelongsElsewhere(grain)
            group grain by (grain.Class.ActorType, why) into alike
            orderby alike.Key.ActorType, alike.Key.why
            select new Group(alike.Key.ActorType, alike.Key.why, [.. alike]),
        ];

        var logged = groups.Select(each => (each.ActorType, each.Why));
        foreach (Group group in found.ExceptBy(logged, each => (each.ActorType, each.Why)))
        {
            logger.LogInformation(
                "{Grains} grains of {Type} stay on this silo for now, because {Why}. A drain moves them",
                group.Grains.Length,
                group.ActorType,
                group.Why
            );
        }

        groups = found;
        Refresh();
    }

    /// <summary>Forgets the groups whose grains have all left or may move now, and sets the label.</summary>
    public void Refresh()
    {
        groups = Array.FindAll(groups, group =>
            group.Grains.Any(grain => !grain.IsLeaving && destinations.IsHeld(grain))
        );

        string[] entries =
        [
            .. groups
                .Where(WaitsInRollout)
                .DistinctBy(group => group.ActorType)
                .Take(MostTypesInLabel)
                .Select(group => $"{group.ActorType}: {group.Why}"),
        ];
        link.Lease.SetLabel("qvt.staying", entries.Length > 0 ? string.Join("; ", entries) : null);
    }

    private bool WaitsInRollout(Group group) =>
        link.RolloutOf(group.Grains[0].Class) != 0 && !link.IsTarget(group.Grains[0].Class);

    private sealed record Group(string ActorType, string Why, Activation[] Grains);
}
