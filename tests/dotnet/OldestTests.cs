using System.Text.RegularExpressions;

namespace Tests;

/// <summary>Runs the page's silo on .NET 8, which comes from NuGet, and on older releases of Orleans.</summary>
[Trait("Length", "soak"), Collection("alone")]
public sealed class OldestTests : PackageTest
{
    private readonly string port = $"{Places.FreePort()}";

    [Fact]
    public async Task ARolloutADrainAndARollbackWorkOnTheOldestOrleans()
    {
        string hello = await BuildHello("10.2.2");
        await Qvtctl("policy set --steps 25%,100% --step-time 1h");
        using var old = new Child("env", "QVT_BUILD=3f2a9c1", hello, "hello-1", port);
        await old.SaysAsync("100 on hello-1");
        using var fresh = new Child("env", "QVT_BUILD=b07e44d", hello, "hello-2", $"{Places.FreePort()}");
        await old.SaysAsync("on hello-2");

        await Shift("rollout advance greeter", "100 on hello-2");
        await Shift("silo drain hello-2 --wait", "100 on hello-1");
        await Shift("silo uncordon hello-2", "100 on hello-2");
        await Shift("rollout rollback greeter", "100 on hello-1");
        await fresh.TerminateAsync();

        async Task Shift(string command, string places)
        {
            int seen = old.Output.Length;
            await Qvtctl(command);
            await Wait.Until(() => old.Output[seen..].Contains(places), places);
        }
    }

    [Fact]
    public async Task AnOlderOrleansIsRefusedAtTheStart()
    {
        using var silo = new Child(await BuildHello("8.2.0"), "hello-1", port);
        await silo.SaysAsync("needs Orleans 10.0 or later");
    }

    private async Task<string> BuildHello(string orleans)
    {
        string project = Regex.Replace(
            Project.Replace("net11.0", "net8.0"),
            "(?<=Orleans.Server\" Version=\")[^\"]+",
            orleans
        );
        string assembly = await Build(
            "hello",
            project,
            Block("csharp", "class HelloGrain").Replace("11111", port),
            "--self-contained",
            "--use-current-runtime",
            "-p:DisableTransitiveFrameworkReferenceDownloads=true"
        );
        return Path.ChangeExtension(assembly, null);
    }
}
