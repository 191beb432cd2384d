using System.Diagnostics;
using System.Net;
using Quark.Version.V1;

namespace Tests;

/// <summary>The client has one endpoint, which stands for several trackers.</summary>
public sealed class OneEndpointTests(ITestOutputHelper output) : TwoTrackersTest
{
    private const int LeaseSeconds = 6;

    // A balancer notices a cut tracker only after 2 s. If the client has used up its quick moves by then, its next
    // move takes 3 s and a pause of up to 2 s. The two thirds of the lease after a heartbeat is due must cover that.
    private const int BalancedLeaseSeconds = 9;

    [Fact]
    public async Task ClientsLeaveTheAddressesOfACutTracker()
    {
        using var name = new HostName(Tracker.Address, Tracker.Address, Other.Address);
        await AllMove(name.Connect, () =>
        {
            name.ListAll();
            Link.Cut();
        });
    }

    [Fact]
    public async Task ClientsLeaveSilentAddresses()
    {
        using var name = new HostName(Tracker.Address, Tracker.Address, Other.Address);
        await AllMove(name.Connect, () =>
        {
            name.ListAll();
            name.Relays[0].LoseAnswers();
            name.Relays[1].LoseAnswers();
            Link.Cut(); // otherwise the silent tracker would still renew the lease
        });
    }

    [Theory]
    [InlineData("tcp", "localhost")]
    [InlineData("http", "dns:///localhost")]
    public async Task ClientsLeaveACutTrackerBehindABalancer(string mode, string host)
    {
        using var balancer = new Haproxy();
        await balancer.StartAsync(
            Tracker.Folder,
            mode,
            "option httpchk GET /readyz/writes",
            "timeout check 1m",
            $"server first {Tracker.Address} check port {IPEndPoint.Parse(Tracker.HttpAddress).Port} check-proto h1",
            $"server other {Other.Address} backup"
        );
        await AllMove(() => new(new() { Endpoints = $"{host}:{balancer.Port}" }), Link.Cut, BalancedLeaseSeconds);
    }

    [Fact]
    public async Task ASingleCutTrackerGetsFewConnectionsAndItsClientKeepsAll()
    {
        using var name = new HostName(Tracker.Address);
        using TrackerClient client = name.Connect();
        await using var watch = new ClusterWatch(client);
        await using var lease = new SiloLease(client, Describe("a"));
        var elapsed = Stopwatch.StartNew();
        await lease.StartAsync();
        SiloInfo before = (await CatchUp(watch)).Silo("a")!;

        await Cut(Link, Tracker);
        lease.RenewNow();
        for (int i = 0; i < 200; i++)
        {
            Assert.NotNull((await Find(client)).Age);
        }

        Assert.InRange(name.Relays[0].Connections, 2, 5 + (elapsed.Elapsed.TotalSeconds / 3));
        Assert.NotNull(watch.Snapshot?.Silo("a"));

        Link.Mend();
        await Wait.Until(() => watch.IsLive && lease.IsConfirmed && name.Relays[0].OpenConnections == 1);
        Assert.Equal(before.Incarnation, (await RecordOf("a"))?.Incarnation);
    }

    /// <summary>
    /// A watch, a lease and a caller begin at the first tracker.
    /// Each has its own client, so each must notice the fault by itself.
    /// </summary>
    private async Task AllMove(Func<TrackerClient> connect, Action fault, int leaseSeconds = LeaseSeconds)
    {
        await Register(Describe("new", "2.0.0"));
        await Qvtctl("rollout start Order 2.0.0 --from 1.0.0");

        using TrackerClient watcher = connect(),
            silo = connect(),
            caller = connect();
        await using var watch = new ClusterWatch(watcher);
        await using var lease = new SiloLease(silo, Describe("a", leaseSeconds: leaseSeconds));
        await lease.StartAsync();
        await Wait.Until(() => watch.Snapshot?.Silo("a") is not null);
        ulong incarnation = watch.Snapshot!.Silo("a")!.Incarnation;
        await Find(caller);
        Assert.Equal(0, await Metric(Other, "qvt_heartbeats_total"));

        fault();
        await Other.ControlAsync("rollout rollback Order");
        var elapsed = Stopwatch.StartNew();
        ulong revision = (await Other.FindAsync("Order")).Position.Revision;
        await Wait.Until(async () => (await Find(caller)).Position.Revision >= revision);
        await Wait.Until(() => watch.Snapshot.ActorType("Order")?.IsRolledBack(ActorVersion.Parse("2.0.0")) == true);
        output.WriteLine($"The rollback arrived after {elapsed.Elapsed.TotalSeconds:F1} s");
        Assert.InRange(elapsed.Elapsed.TotalSeconds, 0, 10);

        await Wait.Until(async () => await Metric(Other, "qvt_heartbeats_total") > 0 && lease.IsConfirmed);
        SiloInfo after = (
            await Other.Client.CallAsync((tracker, call) => tracker.GetSiloAsync(new() { SiloId = "a" }, call))
        ).Silo;
        Assert.Equal((Quark.Version.V1.SiloStatus.Active, incarnation), (after.Status, after.Incarnation));
    }
}
