using System.Reflection;
using System.Runtime.Loader;

namespace Tests.Scenes;

/// <summary>Builds the tracker and the packages of the last release from the repository's history.</summary>
public sealed class LastRelease : IAsyncLifetime
{
    private const string Package = "Quark.Version.Orleans";

    private MethodInfo? useQuarkVersions;

    public string Qvtd { get; private set; } = "";

    public async ValueTask InitializeAsync()
    {
        // The script prints the folder of the programs. The other lines are from the compilers.
        string printed = await Child.RunAsync($"{Places.Root}/tests/dotnet/Scenes/build_last_release.sh");
        string programs = printed.Split('\n').Single(Directory.Exists);
        Qvtd = $"{programs}/bin/qvtd";

        string sources = Path.GetFullPath("../..", programs);
        var packages = new Packages($"{sources}/build/dotnet/bin/{Package}/release_net11.0");
        useQuarkVersions = packages
            .LoadFromAssemblyName(new AssemblyName(Package))
            .GetType(typeof(QuarkVersionSiloBuilderExtensions).FullName!, throwOnError: true)!
            .GetMethods()
            .Single(method =>
                method.Name == nameof(QuarkVersionSiloBuilderExtensions.UseQuarkVersions)
                && method.GetParameters().Length == 2
            );
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public void AddPackage(ISiloBuilder silo) => useQuarkVersions!.Invoke(null, [silo, null]);

    /// <summary>Loads the earlier packages beside today's. Both use the same Orleans.</summary>
    private sealed class Packages(string folder) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assembly) =>
            assembly.Name!.StartsWith("Quark.") ? LoadFromAssemblyPath($"{folder}/{assembly.Name}.dll") : null;
    }
}
