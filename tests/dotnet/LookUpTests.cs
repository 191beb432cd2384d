using System.Net;
using System.Net.Sockets;

namespace Tests;

/// <summary>Look-ups are slow, fail, or give addresses of other servers.</summary>
public sealed class LookUpTests : TrackerTest
{
    private readonly ManualResetEventSlim nameServerAnswers = new();
    private int lookUps;

    public override ValueTask DisposeAsync()
    {
        nameServerAnswers.Set();
        return base.DisposeAsync();
    }

    [Fact]
    public async Task ALookUpThatOutlastsItsCallIsUsedWhenItComes()
    {
        var options = new TrackerOptions
        {
            Endpoints = Named(Tracker.Address),
            CallTimeout = TimeSpan.FromMilliseconds(50),
        };
        using var client = new TrackerClient(options, null, ResolveSlowly);
        Assert.Contains(
            "no name server has answered",
            (await Assert.ThrowsAsync<TrackerException>(() => List(client))).Message
        );

        options.CallTimeout = Wait.Patience;
        Task call = List(client);
        nameServerAnswers.Set();
        await call;
        Assert.Equal(1, lookUps);
    }

    [Fact]
    public async Task ASlowLookUpDelaysNoOtherEndpointAndServesWhenThatFails()
    {
        var log = new LogLines();
        using var relay = new Relay(Tracker.Address);
        using var client = new TrackerClient(
            new() { Endpoints = $"{Named(Tracker.Address)},{relay.Address}", CallTimeout = Wait.Patience },
            log,
            ResolveSlowly
        );
        await List(client).WaitAsync(Wait.Patience / 6);

        relay.Cut();
        Task call = List(client);
        await Wait.Until(() => log.Count >= client.Trackers.RoundLength);
        nameServerAnswers.Set();
        await call;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task KnownAddressesServeWhileLookUpsAreSlowOrFail(bool isSlow)
    {
        IPAddress[] ResolveOnce(string name)
        {
            if (Interlocked.Increment(ref lookUps) == 1)
            {
                return [IPAddress.Loopback];
            }
            return isSlow ? ResolveSlowly(name) : throw new SocketException((int)SocketError.HostNotFound);
        }

        using var relay = new Relay(Tracker.Address);
        using var client = new TrackerClient(new() { Endpoints = Named(relay.Address) }, null, ResolveOnce);
        await using var watch = new ClusterWatch(client);
        await Wait.Until(() => watch.IsLive);

        relay.Cut();
        await Wait.Until(() => !watch.IsLive && Volatile.Read(ref lookUps) > 1);
        relay.Mend();
        await Wait.Until(() => watch.IsLive);
    }

    [Theory]
    [InlineData("status 503")]
    [InlineData("status 404")]
    [InlineData("status 403")]
    [InlineData("status 200 content-type text/html string hello")]
    [InlineData("status 200 content-type application/grpc string x hdr grpc-status 12")]
    public async Task ClientsLeaveAServerThatIsNoTracker(string answer)
    {
        using var server = new Haproxy();
        await server.StartAsync(Tracker.Folder, "http", $"http-request return {answer}");
        using var name = new HostName($"127.0.0.1:{server.Port}", Tracker.HttpAddress, Tracker.Address);
        using TrackerClient watcher = name.Connect(),
            silo = name.Connect();

        await using var watch = new ClusterWatch(watcher);
        await Wait.Until(() => name.Relays[0].Connections > 0);
        await using var lease = new SiloLease(silo, Describe("a"));
        await lease.StartAsync();
        Assert.False(lease.IsConfirmed);

        name.ListAll();
        await watch.WaitAsync(snapshot => snapshot.Silo("a") is not null).WaitAsync(Wait.Patience);
    }

    private static string Named(string address) => address.Replace("127.0.0.1", "tracker.invalid");

    private static Task List(TrackerClient client) =>
        client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call));

    private IPAddress[] ResolveSlowly(string name)
    {
        Interlocked.Increment(ref lookUps);
        nameServerAnswers.Wait();
        return [IPAddress.Loopback];
    }
}
