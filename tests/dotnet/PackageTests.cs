using System.Text.RegularExpressions;

namespace Tests;

[Trait("Length", "slow"), Collection("alone")]
public sealed class PackageTests : PackageTest
{
    [Fact]
    public async Task TheProgramsOfThePageRunWithPackagesFromALocalFolder()
    {
        string port = $"{Places.FreePort()}";
        string hello = await Build("hello", Project, Block("csharp", "class HelloGrain").Replace("11111", port));
        using var silo = new Child("dotnet", hello, "hello-1", port);
        await silo.SaysAsync("100 on hello-1");
        Assert.Equal("hello-1", (await Tracker.FindAsync("hello")).Silos.Single().SiloId);

        string clientProject = Regex
            .Replace(Project, ".*Microsoft.Orleans.*", "")
            .Replace("Version.Orleans", "Version.Client");
        Assert.Contains(
            "orders-1 serves order-17",
            await Child.RunAsync("dotnet", await Build("orders", clientProject, Block("csharp", "new SiloLease")))
        );
    }
}
