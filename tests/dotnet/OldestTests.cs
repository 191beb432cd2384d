using System.Text.RegularExpressions;

namespace Tests;

/// <summary>Builds the page's silo with a release of Orleans that is too old for the package.</summary>
[Trait("Length", "soak"), Collection("alone")]
public sealed class OldestTests : PackageTest
{
    [Fact]
    public async Task AnOlderOrleansIsRefusedAtTheStart()
    {
        string port = $"{Places.FreePort()}";
        string project = Regex.Replace(Project, "(?<=Orleans.Server\" Version=\")[^\"]+", "8.2.0");
        string hello = await Build("hello", project, Block("csharp", "class HelloGrain").Replace("11111", port));

        using var silo = new Child("dotnet", hello, "hello-1", port);
        await silo.SaysAsync("needs Orleans 10.2.2 or later");
    }
}
