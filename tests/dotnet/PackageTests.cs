using System.Text.RegularExpressions;

namespace Tests;

// Beside the many silos of other tests, a build gets too little time.
[CollectionDefinition("alone", DisableParallelization = true)]
public sealed class Alone;

[Trait("Length", "slow"), Collection("alone")]
public sealed class PackageTests : TrackerTest
{
    private static readonly string Page = File.ReadAllText($"{Places.Root}/docs/guide/orleans.md");

    [Fact]
    public async Task TheProgramsOfThePageRunWithPackagesFromALocalFolder()
    {
        foreach (string package in new[] { "Client", "Orleans" })
        {
            // With the real version, NuGet could take an older package from its cache.
            await Child.RunAsync("dotnet", "pack", $"{Places.Root}/client/dotnet/Quark.Version.{package}", "--no-build", "-p:PackageVersion=0.999.0",
                "--output", $"{Tracker.Folder}/build/nuget");
        }
        string project = Block("xml", "<Project");

        string port = $"{Places.FreePort()}";
        string hello = await Build("hello", project, Block("csharp", "class HelloGrain").Replace("11111", port));
        using var silo = new Child("dotnet", hello, "hello-1", port);
        await silo.SaysAsync("100 on hello-1 (1.0.0)");
        Assert.Equal("hello-1", (await Tracker.FindAsync("hello")).Silos.Single().SiloId);

        string clientProject = Regex.Replace(project, ".*Microsoft.Orleans.*", "").Replace("Version.Orleans", "Version.Client");
        Assert.Contains("orders-1 serves order-17", await Child.RunAsync("dotnet", await Build("orders", clientProject, Block("csharp", "new SiloLease"))));
    }

    private static string Block(string language, string text) =>
        Regex.Matches(Page, $"```{language}\n(.*?)```", RegexOptions.Singleline).Select(block => block.Groups[1].Value).Single(code => code.Contains(text));

    private async Task<string> Build(string name, string project, string program)
    {
        string folder = Directory.CreateDirectory($"{Tracker.Folder}/{name}").FullName;
        string cache = (await Child.RunAsync("dotnet", "nuget", "locals", "global-packages", "--list")).Split(": ")[1];
        File.WriteAllText($"{folder}/{name}.csproj", project);
        File.WriteAllText($"{folder}/Program.cs", program.Replace("localhost:7070", Tracker.Address));
        await Child.RunAsync("dotnet", "build", folder, "--output", $"{folder}/out", $"-p:QVT={Tracker.Folder}",
            $"-p:RestorePackagesPath={Tracker.Folder}/packages", $"-p:RestoreAdditionalProjectFallbackFolders={cache}");
        return $"{folder}/out/{name}.dll";
    }
}
