using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Placement;
using Orleans.Serialization;
using Quark.Version.Orleans;

namespace Orleans.Hosting;

/// <summary>Adds qvt to a silo.</summary>
public static class QuarkVersionSiloBuilderExtensions
{
    /// <summary>Registers the silo with the tracker, and places and moves grains as the tracker says.</summary>
    /// <param name="silo">The silo.</param>
    /// <param name="endpoints">The trackers, such as <c>http://qvt:7070</c>, with commas between them.</param>
    /// <param name="configure">Sets other options.</param>
    public static ISiloBuilder UseQuarkVersions(this ISiloBuilder silo, string endpoints, Action<QuarkVersionOptions>? configure = null) =>
        silo.Configure<QuarkVersionOptions>(options => options.Endpoints = endpoints).UseQuarkVersions(configure);

    /// <summary>The same with the trackers of the options, or else those of QVT_ENDPOINTS.</summary>
    public static ISiloBuilder UseQuarkVersions(this ISiloBuilder silo, Action<QuarkVersionOptions>? configure = null)
    {
        IServiceCollection services = silo.Services;
        if (configure is not null)
        {
            services.Configure(configure);
        }
        if (services.Any(service => service.ServiceType == typeof(TrackerLink)))
        {
            return silo;
        }
        services.AddSingleton<GrainClasses>();
        services.AddSingleton<ManifestVersions>();
        services.AddSingleton<IGrainPropertiesProvider, ManifestVersions>();
        services.AddSingleton<SiloRecord>();
        services.AddSingleton<TrackerLink>();
        services.AddSingleton<SiloChoice>();
        services.AddSingleton<Destinations>();
        services.AddSingleton<MoveCandidates>();
        services.AddSingleton<GrainMover>();
        services.AddSingleton<StatelessWorkers>();
        services.AddSingleton<Activations>();
        services.AddSingleton<IActivationWorkingSetObserver>(provider => provider.GetRequiredService<Activations>());
        services.AddSingleton<IConfigureGrainContextProvider, Arrivals>();
        services.AddSingleton<IIncomingGrainCallFilter, CallFilter>();
        services.AddSingleton<IIncomingGrainCallFilter, WorkFilter>();
        services.AddSingleton<IOutgoingGrainCallFilter, WorkFilter>();
        services.AddSingleton<IIncomingGrainCallFilter, BalancerFilter>();
        WatchedTimers.AddTo(services);
        services.AddSingleton<CallOutcomes>();
        services.AddSingleton<IActivationWorkingSetObserver, FailedStarts>();
        services.AddSingleton<UnknownMethods>();
        services.AddSingleton<ITypeConverter>(provider => provider.GetRequiredService<UnknownMethods>());
        services.AddSingleton<IOutgoingGrainCallFilter>(provider => provider.GetRequiredService<UnknownMethods>());
        services.AddSingleton<HungCalls>();
        services.AddHostedService(provider => provider.GetRequiredService<HungCalls>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SiloLife>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ReleaseWarnings>();
        services.Replace(ServiceDescriptor.Singleton(provider => new PlacementDirectorResolver(new NarrowedDirectors(provider))));
        services.TryAddSingleton<IGrainDirectoryCache, AddressCache>();
        services.ConfigureOptions<OrleansSettings>();
        return silo;
    }
}
