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
        SiloAddress[] Run(SiloAddress[] among) =>
            chain.Aggregate(among, (left, filter) =>
                [
                    .. services
                        .GetRequiredKeyedService<IPlacementFilterDirector>(filter.GetType())
                        .Filter(filter, target, left),
                ]
            );

        SiloAddress[] all = [.. silos];
        for (SiloAddress[] rest = all; Best(grain, rest) is { Length: > 0 } best; rest = [.. rest.Except(best)])
        {
            if (Run(best) is { Length: > 0 } accepted)
            {
                return accepted;
            }
            notes.NoteFilter(GrainClasses.ActorType(grain.Type));
        }
        return Run(all);
    }

    private SiloAddress[] Best(GrainId grain, SiloAddress[] silos) =>
        strategies.Value.GetPlacementStrategy(grain.Type).IsUsingGrainDirectory
            ? choice.Narrow(grain, silos).Silos
            : workers.Narrow(grain, silos);
}
