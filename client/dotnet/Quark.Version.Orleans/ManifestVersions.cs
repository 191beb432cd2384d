using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace Quark.Version.Orleans;

/// <summary>
/// Puts the version and the build of each grain class into Orleans' manifest too. Other silos then know them even if
/// this silo starts while the tracker is away. Silos without the package ignore these properties.
/// </summary>
internal sealed class ManifestVersions(IServiceProvider services, SiloCode code, IOptions<QuarkVersionOptions> options)
    : IGrainPropertiesProvider
{
    private const string Property = "qvt.version";
    private const string ServiceProperty = "qvt.service";
    private const string BuildProperty = "qvt.build";

    public static ActorVersion? Read(GrainProperties? grain) =>
        VersionSources.ParseOrNull(grain?.Properties.GetValueOrDefault(Property));

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        properties[Property] = options.Value.Version ?? VersionOf(grainClass.Assembly).ToString();
        if (code.Build.Service.Length > 0)
        {
            (properties[ServiceProperty], properties[BuildProperty]) = code.Build;
        }
    }

    /// <summary>Null if the silo does not have the package.</summary>
    public ActorVersion? On(SiloAddress silo, string actorType) => Read(Find(silo, actorType));

    /// <summary>Null if the silo names no service.</summary>
    public BuildName? BuildOn(SiloAddress silo, string actorType)
    {
        var properties = Find(silo, actorType)?.Properties;
        if (properties is null || !properties.TryGetValue(ServiceProperty, out string? service))
        {
            return null;
        }
        return new(service, properties[BuildProperty]);
    }

    private GrainProperties? Find(SiloAddress silo, string actorType)
    {
        ClusterManifest cluster = services.GetRequiredService<IClusterManifestProvider>().Current;
        return cluster.Silos.GetValueOrDefault(silo)?.Grains.GetValueOrDefault(GrainType.Create(actorType));
    }

    // A library may lack the chosen version. That must not keep the silo from starting.
    private ActorVersion VersionOf(Assembly assembly) =>
        options.Value.VersionSource.Read(assembly) ?? VersionSource.Assembly.Read(assembly) ?? ActorVersion.Parse("0");
}
