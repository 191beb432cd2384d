using System.Text.RegularExpressions;
using Quark.Version.V1;

namespace Tests;

public sealed class SnapshotTests : TrackerTest
{
    [Fact]
    public void SlotsAreThoseOfThePublishedTable()
    {
        var rows = Regex.Matches(
            File.ReadAllText($"{Places.Root}/docs/reference/versions.md"),
            @"\| `(.+)` \| `(.+)` \| (\d+) \| (\d+) \| \d+ \| (\d+) \|"
        );
        Assert.True(rows.Count >= 7);
        foreach (string[] row in rows.Select(match => match.Groups.Values.Select(group => group.Value).ToArray()))
        {
            int slot = RolloutSlots.Slot(row[1], row[2]);
            Assert.Equal(int.Parse(row[3]), slot);
            Assert.True(RolloutSlots.Takes(ulong.Parse(row[4]), uint.Parse(row[5]), slot));
            Assert.False(RolloutSlots.Takes(ulong.Parse(row[4]), uint.Parse(row[5]) - 1, slot));
        }
    }

    [Fact]
    public async Task VersionsHaveTheOrderOfTheTracker()
    {
        string[] versions =
        [
            "2",
            "v2.0.0+b",
            "2.0.0.1",
            "10.0",
            "02.01",
            "2.0.0-rc.10",
            "2.0.0-rc.9",
            "2.0.0-rc",
            "2.0.0-rc.a",
            "2.0.0-1",
            "2.0.0-Z",
            "4294967295",
        ];
        await Task.WhenAll(versions.Select((version, number) => Register(Describe($"s{number:00}", version))));
        Assert.Equal(
            (await Tracker.FindAsync("Order")).Silos.Select(silo => silo.SiloId),
            versions
                .Index()
                .OrderByDescending(each => ActorVersion.Parse(each.Item))
                .Select(each => $"s{each.Index:00}")
        );
        Assert.All(["", "1.2.3.4.5", "4294967296", "1.x", "1\n"], text =>
            Assert.False(ActorVersion.TryParse(text, out _))
        );
    }

    [Theory]
    [InlineData("all")]
    [InlineData("latest")]
    [InlineData("minimum")]
    public async Task FindsAgreeWithTheTrackerThroughRollouts(string selector)
    {
        await using var watch = new ClusterWatch(Client);
        SiloInfo withSchema = Describe("e", "3.0.0-rc.1");
        withSchema.ActorTypeVersions["Order"].StateSchema = new()
        {
            ReadsMin = 1,
            ReadsMax = 1,
            Writes = 2,
        };
        await Task.WhenAll(
            new[]
            {
                Describe("a", "1"),
                Describe("b", "1.0.0.0"),
                Describe("c", "v2.0"),
                Describe("d", "0.9"),
                withSchema,
            }.Select(Register)
        );
        string[] story =
        [
            $"policy set --selector {selector}",
            "rollout start Order 2.0.0 --steps 7.31%,60%,100% --step-time 1h",
            "rollout advance Order",
            "silo cordon c",
            "silo uncordon c",
            "silo stage a",
            "silo drain b",
            "rollout rollback Order",
            "floor set Order 2",
            "floor set Order 3",
            "silo uncordon a",
            "rollout start Order 2.0.0 --steps 50%,100% --step-time 1h",
            "rollout advance Order",
            "rollout advance Order",
            "silo unregister c",
            "policy set Order --selector minimum",
            "policy delete Order",
        ];
        foreach (string command in story)
        {
            await ExpectTheSameFindsAfter(command, watch);
        }
    }

    [Theory]
    [InlineData("all")]
    [InlineData("latest")]
    [InlineData("minimum")]
    public async Task FindsAgreeWithTheTrackerWhenVersionsLackSilos(string selector)
    {
        await using var watch = new ClusterWatch(Client);
        await Task.WhenAll(Register(Describe("a")), Register(Describe("b")));
        await Qvtctl($"policy set --selector {selector}");
        await Qvtctl("rollout start Order 4.0.0 --step-time 1h");
        await Qvtctl("rollout rollback Order");
        await Task.WhenAll(
            new[] { Describe("c", "2"), Describe("d", "3"), Describe("e", "4"), Describe("f", "0.9") }.Select(Register)
        );

        await Qvtctl("silo cordon b");
        ClusterSnapshot overflowing = await watch
            .WaitAsync(snapshot => snapshot.ActorType("Order").Overflow is not null)
            .WaitAsync(Wait.Patience);
        Assert.True(overflowing.ActorType("Order") is { Target: null, Rollout: 0 });
        string[] story =
        [
            "silo cordon f",
            "silo uncordon f",
            "silo uncordon b",
            "rollout start Order 2.0.0 --steps 30%,100% --step-time 1h",
            "silo cordon a",
            "silo cordon b",
            "silo cordon c",
            "silo cordon d",
            "silo cordon f",
        ];
        foreach (string command in story)
        {
            await ExpectTheSameFindsAfter(command, watch);
        }
    }

    [Theory]
    [InlineData("all")]
    [InlineData("latest")]
    [InlineData("minimum")]
    public async Task FindsAgreeWithTheTrackerAmongServices(string selector)
    {
        await using var watch = new ClusterWatch(Client);

        // UTF-8 and UTF-16 put the last two types in different orders.
        static SiloInfo OfBuild(string id, string service, string build, string version = "1.0.0") =>
            new(Describe(id, version))
            {
                Service = service,
                BuildId = build,
                ActorTypeVersions =
                {
                    ["\uFF21"] = new() { Version = "1" },
                    ["\U0001F600"] = new() { Version = "1" },
                },
            };
        SiloInfo withoutOrders = OfBuild("h", "shop", "d");
        withoutOrders.ActorTypeVersions.Remove("Order");
        object[] story =
        [
            $"policy set --selector {selector} --steps 30%,60%,100% --step-time 1h",
            OfBuild("a", "", ""),
            OfBuild("b", "", ""),
            OfBuild("c", "shop", "a", "v01.0"),
            OfBuild("d", "shop", "a", "1.0"),
            "rollout advance shop",
            "silo cordon a",
            "silo uncordon a",
            "rollout advance shop",
            "rollout advance shop",
            OfBuild("e", "shop", "b", "2.0.0-rc.1"),
            Describe("f", "0.9"),
            OfBuild("g", "shop", "c", "0.5"),
            "rollout rollback shop --gradually",
            new SiloInfo(Describe("x", "3")) { Service = "billing" },
            new SiloInfo(Describe("y", "")) { Service = "billing" },
            withoutOrders,
            "silo cordon c",
            "silo cordon d",
            "silo cordon a",
            "silo cordon b",
            "silo cordon e",
            "rollout rollback billing",
            "silo unregister x",
        ];
        foreach (object step in story)
        {
            await (step is SiloInfo silo ? Register(silo) : Qvtctl($"{step}"));
            await ExpectTheSameFinds($"{step}", watch);
        }

        Assert.Equal(
            [Standing.Untried, Standing.Proven, Standing.Rejected],
            watch.Snapshot!.Service("shop")!.Builds.Select(build => build.Standing).Distinct().Order()
        );
    }

    [Fact]
    public async Task TheSnapshotOutlastsTheTrackerAndThenFollowsAnotherHistory()
    {
        await Register(Describe("before"));
        await using var watch = new ClusterWatch(Client);
        await CatchUp(watch);
        Tracker.Kill();
        await Wait.Until(() => !watch.IsLive);
        Assert.NotNull(watch.Snapshot?.Silo("before"));

        await Tracker.StartAsync(durable: false);
        await Register(Describe("after"));
        Assert.Equal(["after"], (await CatchUp(watch)).Silos.Select(silo => silo.SiloId));
    }

    [Fact]
    public async Task TheWatchTakesTheRecordsOfHomes()
    {
        await using var watch = new ClusterWatch(Client, () => [new() { ActorType = "Order", Finds = 1 }]);
        var homed = new SiloInfo(Describe("a"))
        {
            PeerPort = 11112,
            PeerCertificate = File.ReadAllText((await MakeCertificate("a.invalid")).Certificate),
        };
        homed.ActorTypeVersions["Order"].Homed = Homed.Continue;
        await using var lease = new SiloLease(Client, homed);
        await lease.StartAsync();
        await Wait.Until(() => watch.Snapshot?.Records.Values.Any(record => record.Kind == RecordKind.Homes) == true);
    }

    [Fact]
    public async Task TheWatchAcknowledgesDrains()
    {
        Tracker.Kill();
        await Tracker.StartAsync(durable: false, "--cache-ttl", "10m");
        await Register(Describe("a"));
        await using var watch = new ClusterWatch(Client);
        await Wait.Until(() => watch.IsLive);
        await Qvtctl("silo drain a");
        await Wait.Until(async () => await DrainOf("a") is { Phase: DrainPhase.Unreachable });
    }

    private async Task ExpectTheSameFindsAfter(string command, ClusterWatch watch)
    {
        await Qvtctl(command);
        await ExpectTheSameFinds(command, watch);
    }

    private async Task ExpectTheSameFinds(string command, ClusterWatch watch)
    {
        string[] ids = [.. Enumerable.Range(0, 99).Select(number => $"Zoë-{number}"), ""];
        ClusterSnapshot snapshot;
        FindCompatibleSilosResponse[] answers;
        do // The tracker also changes shares by itself, so only answers at the snapshot's revision can be compared.
        {
            snapshot = await CatchUp(watch);
            answers = await Task.WhenAll(ids.Select(id => Tracker.FindAsync("Order", id)));
        } while (answers.Any(answer => answer.Position.Revision != snapshot.Position.Revision));

        ActorTypeView type = snapshot.ActorType("Order");
        foreach (var (id, answer) in ids.Zip(answers))
        {
            Assert.Equal(
                (command, id, string.Concat(answer.Silos.Select(silo => silo.SiloId).Order())),
                (command, id, string.Concat(type.Find(id).Select(offer => offer.Silo.SiloId)))
            );
            Assert.All(answer.Silos.Take(1), first =>
                Assert.Contains(type.FindBest(id), offer => offer.Silo.SiloId == first.SiloId)
            );
        }
    }
}
