using System.Reflection;
using System.Reflection.Emit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Metadata;
using Quark.Version.Orleans;
using Quark.Version.V1;

namespace Tests;

/// <summary>
/// Version 2.0.0 adds the type counted, and removes the type hashed. The types random and own come from libraries.
/// Only the library of random has a new version.
/// </summary>
public sealed class ReleaseTests : SiloTest
{
    private readonly LogLines log = new();

    [Fact]
    public async Task ADeploymentAloneRollsOutTheWholeBuild()
    {
        await Qvtctl("policy set --mode major --steps 50%,100% --step-time 1h");
        TestSilo a = await Start("a");
        await Wait.Until(() => a.Get<TrackerLink>().Snapshot?.ActorType("plain").Current is not null);
        TestSilo b = await Start("b", "2.0.0");
        await Operate("rollout pause plain");

        Rollout rollout = (await RolloutOf("plain")).Rollout;
        Assert.Equal(
            ["counted", "plain", "random"],
            rollout
                .ActorTypes.Select(type => type.ActorType)
                .Intersect(["plain", "random", "own", "counted", "hashed"])
                .Order()
        );
        foreach (string type in new[] { "plain", "random" })
        {
            Assert.Equal(
                Keys.Select(key => RolloutSlots.Takes(rollout.Number, 5000, RolloutSlots.Slot(type, key)) ? "b" : "a"),
                await Where(a, type)
            );
        }

        Assert.All(await Where(a, "counted"), silo => Assert.Equal("b", silo));
        Assert.All(await Where(b, "hashed"), silo => Assert.Equal("a", silo));

        await Operate("rollout rollback random");
        await Wait.Until(async () => (await Where(a, "plain")).Concat(await Where(a, "random")).All("a".Equals));
        Assert.All(await Where(a, "counted"), silo => Assert.Equal("b", silo));
    }

    // The tracker waits for calls only if it expects 8 actors in the share.
    // Clients may call workers only through old silos.
    [Fact]
    public async Task AllStatelessWorkersOfATypeCountAsOneActor()
    {
        TestSilo a = await Start("a");
        await a.Ask("worker", Keys);

        // A heartbeat that knows of this grain comes after the calls.
        await a.Grain("plain", "last").Ask();
        a.Get<TrackerLink>().Lease.RenewNow();
        await Wait.Until(async () => await RecordOf("a") is { Activity.Actors: 1 });
        await Qvtctl("rollout start worker 2.0.0 --step-time 1h");
        Assert.Equal(1u, (await RolloutOf("worker")).Rollout.ActorTypes[0].Baseline.Actors);
    }

    [Fact]
    public async Task ARolloutThatRaisesAnInterfaceVersionWarns()
    {
        await Start("a");
        await Operate("rollout start plain 2.0.0 --step-time 1h");
        await Start("b", "2.0.0", interfaceVersion: 2);
        await log.Shows("Rollout 1 raises the interface Tests.IProbe from version 1 to 2.");
        Assert.Contains(
            "the interface of \"plain\" changes from version 1.0.0 to 2.0.0",
            await Qvtctl("rollout status plain")
        );
    }

    [Theory]
    [InlineData(VersionSource.Assembly, "1.2.37+a1b2c3", "1.2.0")]
    [InlineData(VersionSource.File, "1.2.37+a1b2c3", "1.2.37.41394")]
    [InlineData(VersionSource.Informational, "1.2.37+a1b2c3", "1.2.37")]
    [InlineData(VersionSource.Informational, "1.3.0-alpha.0.4+Branch.my_work", "1.3.0-alpha.0.4")]
    [InlineData(VersionSource.Informational, "nightly", null)]
    public void AVersionComesFromTheChosenAttribute(VersionSource source, string informational, string? expected)
    {
        static CustomAttributeBuilder Attribute<T>(string text) =>
            new(typeof(T).GetConstructor([typeof(string)])!, [text]);
        var assembly = AssemblyBuilder.DefineDynamicAssembly(
            new("Shop, Version=1.2.0.0"),
            AssemblyBuilderAccess.RunAndCollect,
            [
                Attribute<AssemblyInformationalVersionAttribute>(informational),
                Attribute<AssemblyFileVersionAttribute>("1.2.37.41394"),
            ]
        );
        Assert.Equal(expected, source.Read(assembly)?.ToString());
    }

    [Theory]
    [InlineData(VersionSource.Assembly, "1.0.0")]
    [InlineData(VersionSource.Informational, "1.0.37")]
    public async Task OnlyTheOptionChangesTheVersionOfABuild(VersionSource source, string expected)
    {
        await Start("a", configure: options => (options.Version, options.VersionSource) = (null, source));
        Assert.Equal(expected, (await RecordOf("a"))!.ActorTypeVersions["plain"].Version);
        Assert.Equal(
            source == VersionSource.Assembly,
            log.Any(line => line.Contains("Tests have the version 1.0.0, but its informational version is 1.0.37"))
        );
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        silo
            .Services.AddSingleton<ILoggerProvider>(log)
            .AddSingleton<IGrainPropertiesProvider>(new Libraries(version == "1.0.0" ? "7.3.0" : "7.4.0"))
            .PostConfigure<GrainTypeOptions>(types =>
                types.Classes.Remove(version == "1.0.0" ? typeof(CountedGrain) : typeof(HashedGrain))
            );

    private static async Task<IEnumerable<string>> Where(TestSilo caller, string type) =>
        (await caller.Ask(type, Keys)).Select(answer => answer.Silo);

    /// <summary>Gives two classes the versions that they would have in assemblies of their own.</summary>
    private sealed class Libraries(string ofRandom) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainClass == typeof(RandomGrain) || grainClass == typeof(OwnGrain))
            {
                properties["qvt.version"] = grainClass == typeof(RandomGrain) ? ofRandom : "5.0.0";
            }
        }
    }
}
