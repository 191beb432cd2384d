using System.Text.RegularExpressions;
using Quark.Version.V1;

namespace Tests;

/// <summary>Two trackers share a Redis. Each reaches it through a relay that the test can cut.</summary>
public abstract class TwoTrackersTest : TrackerTest
{
    private readonly int redisPort = Places.FreePort();
    private Child? redis;

    protected TwoTrackersTest() => (Link, OtherLink) = (new($"127.0.0.1:{redisPort}"), new($"127.0.0.1:{redisPort}"));

    protected Qvtd Other { get; } = new();

    protected Relay Link { get; }

    protected Relay OtherLink { get; }

    public override async ValueTask InitializeAsync()
    {
        redis = new Child(
            "redis-server",
            "--bind",
            "127.0.0.1",
            "--port",
            $"{redisPort}",
            "--appendonly",
            "yes",
            "--save",
            "",
            "--dir",
            Tracker.Folder
        );
        await redis.SaysAsync("Ready to accept");
        await Task.WhenAll(
            Tracker.StartAsync($"redis://{Link.Address}"),
            Other.StartAsync($"redis://{OtherLink.Address}")
        );
        await Register(Describe("first"));
        await Wait.Until(async () => (await Other.FindAsync("Order")).Silos.Count == 1);
    }

    public override ValueTask DisposeAsync()
    {
        Array.ForEach<IDisposable?>([Other, Link, OtherLink, redis], part => part?.Dispose());
        return base.DisposeAsync();
    }

    protected static Task<FindCompatibleSilosResponse> Find(TrackerClient client) =>
        client.CallAsync((tracker, call) => tracker.FindCompatibleSilosAsync(new() { ActorType = "Order" }, call));

    protected static Task Cut(Relay toStore, Qvtd tracker)
    {
        toStore.Cut();
        return Wait.Until(async () => (await tracker.FindAsync("Order")).Age is not null);
    }

    protected static async Task<long> Metric(Qvtd tracker, string name)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string metrics = await http.GetStringAsync($"http://{tracker.HttpAddress}/metrics");
        return long.Parse(Regex.Match(metrics, $@"^{name} (\d+)", RegexOptions.Multiline).Groups[1].Value);
    }
}
