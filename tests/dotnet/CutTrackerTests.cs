using System.Diagnostics;
using System.Text.RegularExpressions;
using Quark.Version.V1;

namespace Tests;

/// <summary>Two trackers share a Redis. Each reaches it through a relay that the test can cut.</summary>
public sealed class CutTrackerTests : TrackerTest
{
    private readonly int redisPort = Places.FreePort();
    private readonly Qvtd other = new();
    private readonly Relay link;
    private readonly Relay otherLink;
    private Child? redis;

    public CutTrackerTests() => (link, otherLink) = (new($"127.0.0.1:{redisPort}"), new($"127.0.0.1:{redisPort}"));

    public override async Task InitializeAsync()
    {
        redis = new Child("redis-server", "--bind", "127.0.0.1", "--port", $"{redisPort}", "--save", "", "--dir", Tracker.Folder);
        await redis.SaysAsync("Ready to accept");
        await Task.WhenAll(Tracker.StartAsync($"redis://{link.Address}"), other.StartAsync($"redis://{otherLink.Address}"));
        await Register(Describe("first"));
        await Wait.Until(async () => (await other.FindAsync("Order")).Silos.Count == 1);
    }

    public override Task DisposeAsync()
    {
        Array.ForEach<IDisposable?>([other, link, otherLink, redis], part => part?.Dispose());
        return base.DisposeAsync();
    }

    [Fact]
    public async Task WatchesHeartbeatsAndFindsLeaveACutTracker()
    {
        // Each has a client of its own, so that none profits from the turn of another. All begin at the same tracker.
        using var door = new Relay(other.Address);
        door.Cut();
        using TrackerClient watcher = Connect(door.Address), silo = Connect(door.Address), caller = Connect(door.Address);
        await using var watch = new ClusterWatch(watcher);
        await using var lease = new SiloLease(silo, Describe("a"));
        await lease.StartAsync();
        await CatchUp(watch);
        await Find(caller);
        door.Mend();

        await Cut(link, Tracker);
        await other.ControlAsync("silo cordon first");
        await Wait.Until(() => watch is { IsLive: true } && watch.Snapshot?.Silo("first") is { Scheduling: Scheduling.Cordoned });
        await Wait.Until(async () => await Find(caller) is { Age: null, Silos: [{ SiloId: "a" }] });

        // The next regular heartbeat is due after longer than the test waits.
        lease.RenewNow();
        await Wait.Until(async () => await Metric(other, "qvt_heartbeats_total") > 0);
    }

    [Fact]
    public async Task IfAllAreCutTheClientKeepsWhatItKnows()
    {
        await Cut(link, Tracker);
        await other.ControlAsync("silo cordon first");
        using TrackerClient client = Connect(other.Address);
        await using var watch = new ClusterWatch(client);
        await Wait.Until(() => watch.IsLive && watch.Snapshot?.Silo("first") is { Scheduling: Scheduling.Cordoned });

        // The first tracker does not know of the cordon. The watch tries it between two tries at the other one.
        await Cut(otherLink, other);
        var waited = Stopwatch.StartNew();
        long watches = await Metric(other, "qvt_watches_total");
        await Wait.Until(async () => await Metric(other, "qvt_watches_total") >= watches + 3);
        Assert.True(waited.ElapsedMilliseconds >= 400, "the watch must pause for at least 100 ms before each try");
        Assert.False(watch.IsLive);
        Assert.Equal(Scheduling.Cordoned, watch.Snapshot?.Silo("first")?.Scheduling);

        link.Mend();
        await Wait.Until(() => watch.IsLive);
        Assert.Equal(Scheduling.Cordoned, watch.Snapshot?.Silo("first")?.Scheduling);
    }

    [Fact]
    public async Task AllTriesOfAWriteHaveOneRequestId()
    {
        await other.ControlAsync("silo register new --address new:1 --type Order=9.0.0");
        await other.ControlAsync("rollout start Order 9.0.0 --from 1.0.0 --steps 1%,2%,3%,4%,100% --step-time 1h");
        using TrackerClient client = Connect(other.Address);
        var advance = new ControlRolloutRequest { ActorType = "Order", Action = RolloutAction.Advance };
        int tries = 0;
        var answer = await client.CallAsync((tracker, call) =>
        {
            var sent = tracker.ControlRolloutAsync(advance, call);
            return tries++ > 0 ? sent : new(Lose(sent.ResponseAsync), sent.ResponseHeadersAsync, sent.GetStatus, sent.GetTrailers, sent.Dispose);
        });
        Assert.Equal((2, 1u), (tries, answer.Rollout.Step));
        Assert.Equal(2u, (await client.CallAsync((tracker, call) => tracker.ControlRolloutAsync(advance, call))).Rollout.Step);

        static async Task<T> Lose<T>(Task<T> response)
        {
            await response;
            throw new Grpc.Core.RpcException(new(Grpc.Core.StatusCode.Unavailable, "the answer was lost"));
        }
    }

    private static Task<FindCompatibleSilosResponse> Find(TrackerClient client) =>
        client.CallAsync((tracker, call) => tracker.FindCompatibleSilosAsync(new() { ActorType = "Order" }, call));

    private static Task Cut(Relay toStore, Qvtd tracker)
    {
        toStore.Cut();
        return Wait.Until(async () => (await tracker.FindAsync("Order")).Age is not null);
    }

    private static async Task<long> Metric(Qvtd tracker, string name)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string metrics = await http.GetStringAsync($"http://{tracker.HttpAddress}/metrics");
        return long.Parse(Regex.Match(metrics, $@"^{name} (\d+)", RegexOptions.Multiline).Groups[1].Value);
    }

    private TrackerClient Connect(string second) => new(new() { Endpoints = $"{Tracker.Address},{second}", CallTimeout = Wait.Patience });
}
