using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Quark.Version.Orleans;

/// <summary>
/// Compares the <c>[Version]</c> of this silo's grain interfaces with those of other silos.
///
/// Each call carries the version that its sender knows. If the grain's silo has an incompatible version, Orleans ends
/// the grain there, and starts it on a compatible silo. So the calls of a new build move grains, whatever its share.
/// </summary>
internal sealed class InterfaceVersions(
    IServiceProvider services,
    GrainClasses classes,
    TrackerLink link,
    SiloChoice choice
)
{
    // Lazy, because Orleans makes its manifest provider from services that need this one.
    private readonly Lazy<IClusterManifestProvider> manifests = new(
        services.GetRequiredService<IClusterManifestProvider>
    );

    private readonly ConditionalWeakTable<GrainManifest, string[]> typesThatDiffer = [];

    /// <summary>Null if the silo lacks the interface. An interface without a <c>[Version]</c> has 0.</summary>
    public static ushort? VersionIn(GrainManifest silo, GrainInterfaceType name)
    {
        GrainInterfaceProperties? known = silo.Interfaces.GetValueOrDefault(name);
        if (known?.Properties.GetValueOrDefault(WellKnownGrainInterfaceProperties.Version) is not { } text)
        {
            return null;
        }
        return ushort.Parse(text, CultureInfo.InvariantCulture);
    }

    public static IEnumerable<GrainInterfaceType> InterfacesOf(GrainProperties grain) =>
        from property in grain.Properties
        where property.Key.StartsWith(WellKnownGrainTypeProperties.ImplementedInterfacePrefix, StringComparison.Ordinal)
        select GrainInterfaceType.Create(property.Value);

    /// <summary>False until Orleans knows the manifest of that silo. Stateless workers may differ.</summary>
    public bool AreSameOn(SiloAddress silo) =>
        manifests.Value.Current.Silos.GetValueOrDefault(silo) is { } other && TypesThatDifferIn(other).Length == 0;

    /// <summary>If this silo is of a rollout's target: the grain types with another version on an old silo.</summary>
    public IEnumerable<string> TypesChangedByOwnBuild()
    {
        if (link.Build is not { IsTarget: true } own)
        {
            return [];
        }

        var oldSilos = manifests.Value.Current.Silos.Where(silo => IsOld(choice.BuildOn(silo.Key)));
        return oldSilos.SelectMany(silo => TypesThatDifferIn(silo.Value)).Distinct();

        bool IsOld(ServiceBuild? build) =>
            build is { Record.Standing: V1.Standing.Proven } && build.Service.Name == own.Service.Name;
    }

    private string[] TypesThatDifferIn(GrainManifest other) => typesThatDiffer.GetValue(other, Compare);

    private string[] Compare(GrainManifest other)
    {
        GrainManifest own = manifests.Value.LocalGrainManifest;
        bool Differs(GrainInterfaceType name) => VersionIn(other, name) is { } found && found != VersionIn(own, name);

        return
        [
            .. from grain in own.Grains
            where classes.Find(grain.Key) is { IsWorker: false } && InterfacesOf(grain.Value).Any(Differs)
            select GrainClasses.ActorType(grain.Key),
        ];
    }
}
