using Microsoft.Extensions.DependencyInjection;
using Orleans.Placement;
using Orleans.Runtime.Placement;
using Orleans.Runtime.Placement.Filtering;

namespace Quark.Version.Orleans;

/// <summary>
/// Runs a grain's placement filters on the silos that the tracker allows.
/// Otherwise a filter that prefers the caller's zone would leave only a drained silo there.
/// If the filters accept none of the best silos, they get the next best, and at last all.
/// </summary>
internal sealed class NarrowedFilters(
    IServiceProvider services,
    SiloChoice choice,
    StatelessWorkers workers,
    SiloNotes notes
) : IPlacementFilterDirector
{
    private readonly Lazy<PlacementFilterStrategyResolver> filters = new(
        services.GetRequiredService<PlacementFilterStrategyResolver>
    );

    private readonly Lazy<PlacementStrategyResolver> strategies = new(
        services.GetRequiredService<PlacementStrategyResolver>
    );

    public IEnumerable<SiloAddress> Filter(
        PlacementFilterStrategy filterStrategy,
        PlacementTarget target,
        IEnumerable<SiloAddress> silos
    )
    {
        // Only the result of all filters tells whether a silo is left. So the first filter does the work of all.
        GrainId grain = target.GrainIdentity;
        PlacementFilterStrategy[] chain = filters.Value.GetPlacementFilterStrategies(grain.Type);
        if (filterStrategy != chain[0])
        {
            return silos;
        }

        SiloAddress[] all = [.. silos];
        SiloAddress[] rest = all;
        while (Best(grain, rest) is { Length: > 0 } best)
        {
            SiloAddress[] accepted = RunFilters(chain, target, best);
            if (accepted.Length > 0)
            {
                return accepted;
            }

            notes.NoteFilter(GrainClasses.ActorType(grain.Type));
            rest = [.. rest.Except(best)];
        }
        return RunFilters(chain, target, all);
    }

    private SiloAddress[] RunFilters(PlacementFilterStrategy[] chain, PlacementTarget target, SiloAddress[] silos)
    {
        foreach (PlacementFilterStrategy filter in chain)
        {
            var director = services.GetRequiredKeyedService<IPlacementFilterDirector>(filter.GetType());
            silos = [.. director.Filter(filter, target, silos)];
        }
        return silos;
    }

    private SiloAddress[] Best(GrainId grain, SiloAddress[] silos)
    {
        if (!strategies.Value.GetPlacementStrategy(grain.Type).IsUsingGrainDirectory)
        {
            return workers.Narrow(grain, silos);
        }
        return choice.Narrow(grain, silos).Silos;
    }
}
