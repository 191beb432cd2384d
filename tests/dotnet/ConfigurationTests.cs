using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quark.Version.Orleans;

namespace Tests;

/// <summary>Options from appsettings.json. No silo starts.</summary>
public sealed class ConfigurationTests
{
    private const string Services = """
        "services": {
            "qvt": { "http": ["http://a:1", "http://b:2"], "grpc": ["http://c:3", "https://d:4"] },
            "both": { "http": "http://a:1", "https": "https://e:5" },
            "bare": { "default": ["f:6"] }
        }
        """;

    [Fact]
    public void CodeOverridesTheConfiguration()
    {
        QuarkVersionOptions options = Read(
            """
            {
                "Cluster": "shop", "SiloId": "from-json", "stopGrace": "00:00:02.5",
                "Labels": { "zone": "z1" }, "RolloutMovesByType": { "cart": "none" }
            }
            """
        );
        Assert.Equal(("shop", "from-code", 2.5), (options.Cluster, options.SiloId, options.StopGrace.TotalSeconds));
        Assert.Equal(("z1", RolloutMoves.None), (options.Labels["zone"], options.RolloutMovesByType["cart"]));
    }

    [Theory]
    [InlineData("false", "QuarkVersions is a single value")]
    [InlineData("""{ "Endpoint": "a:1" }""", "QuarkVersions:Endpoint is not an option")]
    [InlineData("""{ "Endpoints": ["a:1"] }""", "QuarkVersions:Endpoints is a list")]
    [InlineData("""{ "IsFailure": true }""", "QuarkVersions:IsFailure can be set only in code")]
    [InlineData("""{ "Enabled": "no" }""", "QuarkVersions:Enabled is \"no\"; it must be true or false")]
    [InlineData("""{ "DrainTime": 15 }""", "QuarkVersions:DrainTime is \"15\"; it must be a time such as")]
    [InlineData("""{ "MovesAtOnce": 1.5 }""", "it must be a whole number")]
    [InlineData("""{ "MovesAtOnce": 0 }""", "MovesAtOnce is 0")]
    [InlineData("""{ "WebPort": "http" }""", "QuarkVersions:WebPort is \"http\"; it must be a whole number")]
    [InlineData("""{ "WebPort": 65536 }""", "WebPort is 65536")]
    [InlineData("""{ "WebPort": 8080 }""", "WebPort needs a service")]
    [InlineData("""{ "Labels": "zone=z1" }""", "QuarkVersions:Labels is a single value")]
    [InlineData(
        """{ "RolloutMovesByType": { "cart": "Never" } }""",
        "QuarkVersions:RolloutMovesByType:cart is \"Never\"; it must be one of Safe"
    )]
    [InlineData("""{ "Endpoints": "http://_admin.qvt" }""", "no such address in services:qvt:admin")]
    [InlineData("""{ "Endpoints": "https://qvt" }""", "no such address in services:qvt:https")]
    public void ABadOptionIsNamed(string json, string message) =>
        Assert.Contains(message, Assert.Throws<ArgumentException>(() => Read(json)).Message);

    [Theory]
    [InlineData("http://qvt", "http://a:1,http://b:2")]
    [InlineData("https+http://qvt", "http://a:1,http://b:2")]
    [InlineData("https+http://both", "https://e:5")]
    [InlineData("https+http://_grpc.qvt", "https://d:4")]
    [InlineData("http://_grpc.qvt, g:7", "http://c:3,g:7")]
    [InlineData("http://bare", "http://f:6")]
    [InlineData("http://qvt:8", "http://qvt:8")]
    [InlineData("https+http://other", "https://other")]
    public void AspiresNamesBecomeAddresses(string given, string resolved) =>
        Assert.Equal(resolved, Read($$"""{ "Endpoints": "{{given}}" }""").Endpoints);

    [Theory]
    [InlineData("9.2.1")]
    [InlineData("10.1.0")]
    [InlineData("10.2.1")]
    [InlineData("11.0.0")]
    public void OtherReleasesOfOrleansAreRefused(string version) =>
        Assert.Contains(
            $"Orleans.Runtime has the version {version}",
            Assert
                .Throws<NotSupportedException>(() =>
                    OrleansRelease.Check("Orleans.Runtime", ActorVersion.Parse(version))
                )
                .Message
        );

    [Theory]
    [InlineData("10.2.2")]
    [InlineData("10.11.0")]
    public void EachLaterOrleans10IsAdmitted(string version) =>
        Assert.Null(Record.Exception(() => OrleansRelease.Check("Orleans.Runtime", ActorVersion.Parse(version))));

    private static QuarkVersionOptions Read(string json)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.Configure<QuarkVersionOptions>(options => options.SiloId = "from-code");
        builder.UseOrleans(silo => silo.UseQuarkVersions());
        builder.Configuration.AddJsonStream(
            new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "QuarkVersions": {{json}}, {{Services}} }"""))
        );
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        return services.GetRequiredService<IOptions<QuarkVersionOptions>>().Value;
    }
}
