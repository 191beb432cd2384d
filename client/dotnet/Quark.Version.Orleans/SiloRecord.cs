using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Options;
using Quark.Version.V1;

namespace Quark.Version.Orleans;

/// <summary>How this silo describes itself to the tracker.</summary>
internal sealed class SiloRecord(
    ILocalSiloDetails local,
    GrainClasses classes,
    SiloCode code,
    IOptions<QuarkVersionOptions> options
)
{
    private const string AddressLabel = "orleans.silo";
    private const string InterfacesLabel = "orleans.interfaces";
    private const int InterfacesInLabel = 32; // the tracker limits both the number of labels and their size

    public string Id { get; } = options.Value.SiloId ?? local.Name;

    /// <summary>
    /// Orleans' address of a silo. It has the generation, so an earlier process at the same port has another one.
    /// </summary>
    public static string? AddressOf(SiloInfo silo) => silo.Labels.GetValueOrDefault(AddressLabel);

    /// <summary>The record of this very process, or null.</summary>
    public SiloInfo? FindIn(ClusterSnapshot? snapshot) =>
        snapshot?.Silo(Id) is { } silo && AddressOf(silo) == local.SiloAddress.ToParsableString() ? silo : null;

    public SiloInfo Describe()
    {
        var silo = new SiloInfo
        {
            SiloId = Id,
            Service = code.Build.Service,
            BuildId = code.OwnId,
            Address = local.SiloAddress.Endpoint.Address.ToString(),
            Port = (uint)local.SiloAddress.Endpoint.Port,
            Status = V1.SiloStatus.Joining,
            LeaseTtl = options.Value.LeaseTime.ToDuration(),
            Labels = { options.Value.Labels },
            ActorTypeVersions = { classes.All.ToDictionary(grain => grain.ActorType, Describe) },
        };

        if (options.Value.WebPort is > 0 and int webPort)
        {
            silo.Port = (uint)webPort; // Other silos take Orleans' port from the label.
            silo.ActorTypeVersions.Add($"{silo.Service}-web", new() { Version = "0" });
        }

        silo.Labels[AddressLabel] = local.SiloAddress.ToParsableString();

        foreach ((int index, string[] chunk) in Interfaces(classes.All).Chunk(InterfacesInLabel).Index())
        {
            string label = index == 0 ? InterfacesLabel : $"{InterfacesLabel}.{index + 1}";
            silo.Labels[label] = string.Join(' ', chunk);
        }
        return silo;
    }

    private static AssemblyVersionInfo Describe(GrainClass grain) =>
        new()
        {
            Version = grain.Version.ToString(),
            AssemblyName = grain.Type.Assembly.GetName().Name ?? "",
            BuildId = grain.Type.Assembly.ManifestModule.ModuleVersionId.ToString("N"),
            ContractFingerprint = SiloCode.Hash(Interfaces([grain])),
        };

    private static IEnumerable<string> Interfaces(IEnumerable<GrainClass> grains) =>
        grains
            .SelectMany(grain => grain.Interfaces)
            .Select(each => $"{each.Type}={each.Version}")
            .Distinct()
            .Order(StringComparer.Ordinal);
}
