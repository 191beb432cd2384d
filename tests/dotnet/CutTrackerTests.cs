using System.Diagnostics;
using Quark.Version.V1;

namespace Tests;

/// <summary>The client has an endpoint for each tracker.</summary>
public sealed class CutTrackerTests : TwoTrackersTest
{
    [Fact]
    public async Task WatchesHeartbeatsAndFindsLeaveACutTracker()
    {
        // Each has a client of its own, so that none profits from the turn of another. All begin at the same tracker.
        using var door = new Relay(Other.Address);
        door.Cut();
        using TrackerClient watcher = Connect(door.Address),
            silo = Connect(door.Address),
            caller = Connect(door.Address);

        await using var watch = new ClusterWatch(watcher);
        await using var lease = new SiloLease(silo, Describe("a"));
        await lease.StartAsync();
        await CatchUp(watch);
        await Find(caller);
        door.Mend();

        await Cut(Link, Tracker);
        await Other.ControlAsync("silo cordon first --yes");
        await Wait.Until(() =>
            watch is { IsLive: true } && watch.Snapshot?.Silo("first") is { Scheduling: Scheduling.Cordoned }
        );
        await Wait.Until(async () => await Find(caller) is { Age: null, Silos: [{ SiloId: "a" }] });

        // The next regular heartbeat is due after longer than the test waits.
        lease.RenewNow();
        await Wait.Until(async () => await Metric(Other, "qvt_heartbeats_total") > 0);
    }

    [Fact]
    public async Task IfAllAreCutTheClientKeepsWhatItKnows()
    {
        await Cut(Link, Tracker);
        await Other.ControlAsync("silo cordon first --yes");
        using TrackerClient client = Connect(Other.Address);
        await using var watch = new ClusterWatch(client);
        await Wait.Until(() => watch.IsLive && watch.Snapshot?.Silo("first") is { Scheduling: Scheduling.Cordoned });

        // The first tracker does not know of the cordon. The watch tries it between two tries at the other one.
        await Cut(OtherLink, Other);
        var waited = Stopwatch.StartNew();
        long watches = await Metric(Other, "qvt_watches_total");
        await Wait.Until(async () => await Metric(Other, "qvt_watches_total") >= watches + 3);
        Assert.True(waited.ElapsedMilliseconds >= 400, "the watch must pause for at least 100 ms before each try");
        Assert.False(watch.IsLive);
        Assert.Equal(Scheduling.Cordoned, watch.Snapshot?.Silo("first")?.Scheduling);

        Link.Mend();
        await Wait.Until(() => watch.IsLive);
        Assert.Equal(Scheduling.Cordoned, watch.Snapshot?.Silo("first")?.Scheduling);
    }

    [Fact]
    public async Task PausesGrowBeyondWhatACutTrackerAsksFor()
    {
        await Cut(Link, Tracker);
        var refusal = await Assert.ThrowsAsync<TrackerException>(() => Register(Describe("a")));
        Assert.Equal("STORE_UNAVAILABLE", refusal.Reason);

        var retry = new Retry(new LogLines(), "lease");
        TimeSpan[] pauses = [.. Enumerable.Range(0, 5).Select(_ => retry.Failed(refusal))];
        Assert.Equal(refusal.RetryAfter, pauses[0]);
        Assert.Equal(TimeSpan.FromSeconds(1), pauses[^1]);
    }

    [Fact]
    public async Task AllTriesOfAWriteHaveOneRequestId()
    {
        await Other.ControlAsync("silo register new --address new:1 --type Order=9.0.0");
        await Other.ControlAsync("rollout start Order 9.0.0 --from 1.0.0 --steps 1%,2%,3%,4%,100% --step-time 1h");
        using TrackerClient client = Connect(Other.Address);
        var advance = new ControlRolloutRequest { ActorType = "Order", Action = RolloutAction.Advance };

        int tries = 0;
        var answer = await client.CallAsync(
            (tracker, call) =>
            {
                var sent = tracker.ControlRolloutAsync(advance, call);
                if (tries++ > 0)
                {
                    return sent;
                }

                var lost = Lose(sent.ResponseAsync);
                return new(lost, sent.ResponseHeadersAsync, sent.GetStatus, sent.GetTrailers, sent.Dispose);
            }
        );

        Assert.Equal((2, 1u), (tries, answer.Rollout.Step));
        Assert.Equal(
            2u,
            (await client.CallAsync((tracker, call) => tracker.ControlRolloutAsync(advance, call))).Rollout.Step
        );

        static async Task<T> Lose<T>(Task<T> response)
        {
            await response;
            throw new Grpc.Core.RpcException(new(Grpc.Core.StatusCode.Unavailable, "the answer was lost"));
        }
    }

    private TrackerClient Connect(string second) =>
        new(new() { Endpoints = $"{Tracker.Address},{second}", CallTimeout = Wait.Patience });
}
