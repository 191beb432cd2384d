using Orleans.Core.Internal;
using SiloStatus = Quark.Version.V1.SiloStatus;

namespace Tests;

public sealed class PlacementTests : SiloTest
{
    private static readonly string[] Strategies = ["plain", "local", "random", "hashed", "counted", "own"];

    [Fact]
    public async Task ASiloRegistersTheGrainsOfTheApplicationAndLeaves()
    {
        TestSilo a = await Start("a", configure: options => options.Version = null, interfaceVersion: 7);
        var record = (await RecordOf("a"))!;
        Assert.Equal(SiloStatus.Active, record.Status);
        Assert.Empty(Strategies.Concat(["worker", "fixed", "box`1"]).Except(record.ActorTypeVersions.Keys));
        Assert.All(record.ActorTypeVersions.Values, type =>
            Assert.Equal(("1.0.0", "Tests"), (type.Version, type.AssemblyName))
        );
        Assert.Equal("Tests.IProbe=7", record.Labels["orleans.interfaces"]);

        await a.Ask("plain", Keys);
        await a.Host.StopAsync();
        Assert.Equal(Keys.Length, a.Script.Left.Count);
        Assert.Equal(SiloStatus.Dead, (await RecordOf("a"))?.Status);
    }

    [Fact]
    public async Task NoDirectorPlacesOrMigratesOntoACordonedSilo()
    {
        TestSilo a = await Start("a");
        await Start("b");
        await Operate("silo cordon b");
        foreach (string type in Strategies)
        {
            Assert.All(await a.Ask(type, Keys), answer => Assert.Equal(("a", 1), answer));
        }

        await Operate("silo uncordon b");
        await Operate("silo cordon a");
        foreach (string type in Strategies)
        {
            Assert.All(await a.Ask(type, Keys.Select(key => $"new-{key}")), answer => Assert.Equal(("b", 1), answer));
            Assert.All(await a.Ask(type, Keys), answer => Assert.Equal(("a", 2), answer));
            await Task.WhenAll(Keys.Select(key => a.Grain(type, key).MoveYourself()));
            Assert.All(await a.Ask(type, Keys), answer => Assert.Equal(("b", 3), answer));
        }

        Assert.Equal(("b", 1), await a.Get<IGrainFactory>().GetGrain<IBox<int>>("generic").Ask());
        Assert.Equal(("a", 1), await a.Grain("worker", "stateless").Ask());

        await Operate("silo cordon b");
        Assert.Equal(("a", 1), await a.Grain("local", "nobody is left").Ask());
    }

    [Fact]
    public async Task AGrainThatAnOldAddressActivatesOnACordonedSiloMovesOn()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b");
        await b.Ask("local", Keys);
        await a.Ask("local", Keys);
        await Operate("silo cordon b");
        await Task.WhenAll(
            Keys.Select(key => b.Grain("local", key).Cast<IGrainManagementExtension>().DeactivateOnIdle().AsTask())
        );
        await Wait.Until(() => !b.Get<Quark.Version.Orleans.Activations>().All.Any());

        // Orleans may have dropped some of the old addresses. These grains start on a.
        int strays = (await a.Ask("local", Keys)).Count(answer => answer.Silo == "b");
        await Wait.Until(() =>
            b.Moves("moved") + b.Moves("deactivated") >= Math.Max(strays, 1)
            && !b.Get<Quark.Version.Orleans.Activations>().All.Any()
        );
        Assert.Equal(0, b.Moves("deactivated"));
        Assert.All(await a.Ask("local", Keys), answer => Assert.Equal(("a", 2), answer));
    }

    [Fact]
    public async Task WithoutATrackerASiloServesAndRegistersLater()
    {
        Tracker.Kill();
        TestSilo a = await Start("a");
        Assert.Equal(("a", 1), await a.Grain("plain", "key").Ask());
        await Tracker.StartAsync(durable: false);
        await Wait.Until(async () => await RecordOf("a") is { Status: SiloStatus.Active, Activity.Actors: 1 });
    }

    [Fact]
    public async Task ASiloThatTheTrackerRefusesDoesNotStart()
    {
        var error = await Assert.ThrowsAsync<TrackerException>(() =>
            Start("a", configure: options => options.SiloId = "..")
        );
        Assert.Equal("silo.silo_id", error.Field);
    }
}
