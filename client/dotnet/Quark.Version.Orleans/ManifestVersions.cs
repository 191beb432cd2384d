using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace Quark.Version.Orleans;

/// <summary>
/// Puts the version of each grain class into Orleans' manifest too. Other silos then know it even if this silo starts while the
/// tracker is away. Silos without the package ignore the property.
/// </summary>
internal sealed class ManifestVersions(IServiceProvider services, IOptions<QuarkVersionOptions> options) : IGrainPropertiesProvider
{
    private const string Property = "qvt.version";

    public static ActorVersion? Read(GrainProperties? grain) =>
        grain?.Properties.GetValueOrDefault(Property) is { } text && ActorVersion.TryParse(text, out ActorVersion? version) ? version : null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        properties[Property] = options.Value.Version ?? VersionOf(grainClass.Assembly).ToString();

    /// <summary>Null if the silo does not have the package.</summary>
    public ActorVersion? On(SiloAddress silo, string actorType) => Read(services.GetRequiredService<IClusterManifestProvider>()
        .Current.Silos.GetValueOrDefault(silo)?.Grains.GetValueOrDefault(GrainType.Create(actorType)));

    // A library may lack the chosen version. That must not keep the silo from starting.
    private ActorVersion VersionOf(Assembly assembly) =>
        options.Value.VersionSource.Read(assembly) ?? VersionSource.Assembly.Read(assembly) ?? ActorVersion.Parse("0");
}
