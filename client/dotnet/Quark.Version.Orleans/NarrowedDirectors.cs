using Microsoft.Extensions.DependencyInjection;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// The services in which Orleans looks up the directors of placements and of placement filters.
/// Each director is wrapped when Orleans asks for it, so it does not matter whether the application adds its own before
/// or after this package.
/// </summary>
internal sealed class NarrowedDirectors(IServiceProvider services) : IKeyedServiceProvider
{
    /// <summary>
    /// In the request context of a migration or a call: the silo that the package has chosen for it before.
    /// </summary>
    public const string DestinationKey = "qvt.destination";

    private readonly SiloChoice choice = services.GetRequiredService<SiloChoice>();
    private readonly StatelessWorkers workers = services.GetRequiredService<StatelessWorkers>();

    public object? GetService(Type serviceType) => services.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey)
    {
        object? service = ((IKeyedServiceProvider)services).GetKeyedService(serviceType, serviceKey);
        return service is null ? null : Wrap(service);
    }

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        Wrap(services.GetRequiredKeyedService(serviceType, serviceKey));

    private object Wrap(object service) =>
        service switch
        {
            IPlacementDirector director => new Director(director, choice, workers),
            IPlacementFilterDirector => services.GetRequiredService<NarrowedFilters>(),
            _ => service,
        };

    private sealed class Director(IPlacementDirector inner, SiloChoice choice, StatelessWorkers workers)
        : IPlacementDirector
    {
        public Task<SiloAddress> OnAddActivation(
            PlacementStrategy strategy,
            PlacementTarget target,
            IPlacementContext context
        )
        {
            // The silo may have begun to drain since the package chose it.
            if (TakeDestination(target) is { } chosen && IsAllowed(chosen))
            {
                return Task.FromResult(chosen);
            }
            return inner.OnAddActivation(strategy, target, new NarrowedContext(context, Narrow));

            bool IsAllowed(SiloAddress silo) =>
                context.GetCompatibleSilos(target).Contains(silo)
                && choice.Narrow(target.GrainIdentity, [silo]).Silos.Length > 0;

            SiloAddress[] Narrow(GrainId grain, SiloAddress[] compatible)
            {
                SiloAddress[] allowed = AllowedSilos(strategy, grain, compatible);
                if (allowed.Length == 0)
                {
                    return compatible;
                }
                if (IsSentToHiddenSilo(target, allowed))
                {
                    return WithoutLocal(allowed, context);
                }
                return allowed;
            }
        }

        private SiloAddress[] AllowedSilos(PlacementStrategy strategy, GrainId grain, SiloAddress[] compatible)
        {
            // Stateless workers are in no directory.
            if (!strategy.IsUsingGrainDirectory)
            {
                return workers.Narrow(grain, compatible);
            }
            return choice.Narrow(grain, compatible).Silos;
        }

        // The entry is removed, so that it cannot reach calls to other grains.
        private static SiloAddress? TakeDestination(PlacementTarget target)
        {
            if (target.RequestContextData is { } data && data.Remove(DestinationKey, out object? value))
            {
                return value as SiloAddress;
            }
            return null;
        }

        // Only a migration has no interface.
        // Orleans drops the state of a migrating grain if the director chooses the grain's own silo.
        private static bool IsSentToHiddenSilo(PlacementTarget target, SiloAddress[] allowed) =>
            target.InterfaceType.IsDefault
            && target.RequestContextData?.GetValueOrDefault(IPlacementDirector.PlacementHintKey) is SiloAddress hint
            && !allowed.Contains(hint);

        private static SiloAddress[] WithoutLocal(SiloAddress[] silos, IPlacementContext context)
        {
            SiloAddress[] others = Array.FindAll(silos, silo => !silo.Equals(context.LocalSilo));
            return others.Length > 0 ? others : silos;
        }
    }
}

/// <summary>Shows a placement director only some of the compatible silos.</summary>
internal sealed class NarrowedContext(IPlacementContext inner, Func<GrainId, SiloAddress[], SiloAddress[]> narrow)
    : IPlacementContext
{
    public SiloAddress LocalSilo => inner.LocalSilo;

    public SiloStatus LocalSiloStatus => inner.LocalSiloStatus;

    public SiloAddress[] GetCompatibleSilos(PlacementTarget target) =>
        narrow(target.GrainIdentity, inner.GetCompatibleSilos(target));

    public IReadOnlyDictionary<ushort, SiloAddress[]> GetCompatibleSilosWithVersions(PlacementTarget target)
    {
        var byVersion = inner.GetCompatibleSilosWithVersions(target);
        SiloAddress[] allowed = narrow(target.GrainIdentity, [.. byVersion.Values.SelectMany(silos => silos)]);
        return byVersion
            .Select(version => (version.Key, Silos: version.Value.Intersect(allowed).ToArray()))
            .Where(version => version.Silos.Length > 0)
            .ToDictionary();
    }
}
