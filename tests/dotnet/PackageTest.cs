using System.Text.RegularExpressions;

namespace Tests;

// Beside the many silos of other tests, a build gets too little time.
[CollectionDefinition("alone", DisableParallelization = true)]
public sealed class Alone;

/// <summary>
/// Builds the programs of docs/start/orleans.md and docs/reference/languages.md with packages from a local folder.
/// </summary>
public abstract class PackageTest : TrackerTest
{
    private static readonly string Page =
        File.ReadAllText($"{Places.Root}/docs/start/orleans.md")
        + File.ReadAllText($"{Places.Root}/docs/reference/languages.md");

    protected static string Project => Block("xml", "<Project");

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        foreach (string package in new[] { "Client", "Orleans" })
        {
            // With the real version, NuGet could take an older package from its cache.
            await Child.RunAsync(
                "dotnet",
                "pack",
                $"{Places.Root}/client/dotnet/Quark.Version.{package}",
                "--no-build",
                "-p:PackageVersion=0.999.0",
                "--output",
                $"{Tracker.Folder}/build/nuget"
            );
        }
    }

    protected static string Block(string language, string text) =>
        Regex
            .Matches(Page, $"```{language}\n(.*?)```", RegexOptions.Singleline)
            .Select(block => block.Groups[1].Value)
            .Single(code => code.Contains(text));

    protected async Task<string> Build(string name, string project, string program)
    {
        string folder = Directory.CreateDirectory($"{Tracker.Folder}/{name}").FullName;
        string cache = (await Child.RunAsync("dotnet", "nuget", "locals", "global-packages", "--list")).Split(": ")[1];
        File.WriteAllText($"{folder}/{name}.csproj", project);
        File.WriteAllText($"{folder}/Program.cs", program.Replace("localhost:7070", Tracker.Address));
        await Child.RunAsync(
            "dotnet",
            "build",
            folder,
            "--output",
            $"{folder}/out",
            $"-p:QVT={Tracker.Folder}",
            $"-p:RestorePackagesPath={Tracker.Folder}/packages",
            $"-p:RestoreAdditionalProjectFallbackFolders={cache}"
        );
        return $"{folder}/out/{name}.dll";
    }
}
