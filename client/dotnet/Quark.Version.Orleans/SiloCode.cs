using System.Globalization;
using System.IO.Hashing;
using System.Reflection;
using System.Text;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Configuration;

namespace Quark.Version.Orleans;

/// <summary>
/// Names the code that this silo runs. It does not need Orleans' manifest, because the manifest has these names.
/// </summary>
internal sealed class SiloCode
{
    public SiloCode(
        IOptions<QuarkVersionOptions> quarkOptions,
        IOptions<GrainTypeOptions> grains,
        IOptions<TypeManifestOptions> types
    )
    {
        QuarkVersionOptions options = quarkOptions.Value;
        IEnumerable<Module?> modules = grains
            .Value.Classes.Concat(types.Value.Serializers)
            .Select(type => type.Module)
            .Append(Assembly.GetEntryAssembly()?.ManifestModule);
        string assemblies = Name(modules.Distinct().Select(module => $"{module?.ModuleVersionId}"));

        OwnId = options.Build ?? "";
        if (BuildName.WithVariables(options.Service, options.Build) is { Service.Length: > 0, Id: "" })
        {
            OwnId = assemblies[..12];
        }

        Build = BuildName.WithVariables(options.Service, OwnId);
        StatePrefix = Name([$"{assemblies} {options.Version} {Build}"]);
    }

    /// <summary>
    /// The build id without QVT_BUILD, which the lease appends.
    /// If nobody names a build of the service, a hash of the assemblies does.
    /// </summary>
    public string OwnId { get; }

    public BuildName Build { get; }

    /// <summary>
    /// Two silos have the same text here if they have the same build, and the same assemblies with grains or
    /// serializers.
    /// </summary>
    public string StatePrefix { get; }

    /// <summary>The order of the words does not matter.</summary>
    public static ulong Hash(IEnumerable<string> words) =>
        XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(string.Join(' ', words.Order(StringComparer.Ordinal))));

    private static string Name(IEnumerable<string> words) => Hash(words).ToString("x16", CultureInfo.InvariantCulture);
}
