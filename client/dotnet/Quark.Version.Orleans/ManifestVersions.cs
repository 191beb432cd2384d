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
        grain?.Properties.GetValueOrDefault(Property) is { } text
        && ActorVersion.TryParse(text, out ActorVersion? version)
            ? version
            : null;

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
    public BuildName? BuildOn(SiloAddress silo, string actorType) =>
        Find(silo, actorType)?.Properties is { } grain && grain.TryGetValue(ServiceProperty, out string? service)
            ? new(service, grain[BuildProperty])
            : null;

    private GrainProperties? Find(SiloAddress silo, string actorType) =>
        services
            .GetRequiredService<IClusterManifestProvider>()
            .Current.Silos.GetValueOrDefault(silo)
            ?.Grains.GetValueOrDefault(GrainType.Create(actorType));

    // A library may lack the chosen version. That must not keep the silo from starting.
    private ActorVersion VersionOf(Assembly assembly) =>
        options.Value.VersionSource.Read(assembly) ?? VersionSource.Assembly.Read(assembly) ?? ActorVersion.Parse("0");
}
