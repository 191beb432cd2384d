using System.Diagnostics;
using Counters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Quark.Version.Client;
using StackExchange.Redis;

namespace Upgrade;

/// <summary>Where Orleans notes which silo has a grain.</summary>
public enum GrainDirectory
{
    Distributed,
    Redis,
    Default,
}

/// <summary>
/// Redis, a tracker, silos in processes of their own, and an Orleans client with a load.
/// The silos' logs go to build/log/orleans.
/// </summary>
public sealed class Cluster(string title, Action<string> print, GrainDirectory directory = GrainDirectory.Distributed)
    : IAsyncDisposable
{
    private readonly int redisPort = Places.FreePort();
    private readonly Stopwatch clock = Stopwatch.StartNew();
    private readonly Dictionary<string, Child> silos = [];
    private readonly HashSet<string> killed = [];
    private Child? redis;
    private IHost? client;
    private Load? load;

    public Qvtd Tracker { get; } = new();

    public Load Load => load ?? throw new InvalidOperationException("The cluster has not started");

    private string Redis => $"127.0.0.1:{redisPort},connectTimeout=60000,syncTimeout=60000";

    /// <summary>Starts the silos old-1, old-2 and so on with build 1, and returns when every grain runs.</summary>
    public async Task StartAsync(int oldSilos, bool withPackage, int grains, int callsPerSecond)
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
        await Task.WhenAll(redis.SaysAsync("Ready to accept"), Tracker.StartAsync());
        await Task.WhenAll(
            Enumerable.Range(1, oldSilos).Select(number => StartSiloAsync($"old-{number}", build: 1, withPackage))
        );

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.UseOrleansClient(orleans =>
            orleans
                .UseRedisClustering(Redis)
                // All silos are replaced in less than the minute after which a client looks for new ones by default.
                .Configure<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(3))
        );
        client = builder.Build();
        await client.StartAsync();
        Say($"call {grains} grains in turn, {callsPerSecond} calls a second");
        load = new Load(client.Services.GetRequiredService<IGrainFactory>(), grains, callsPerSecond);
        await CallAllAsync();
    }

    public Task StartSiloAsync(string name, int build, bool withPackage = true, GrainDirectory? ownDirectory = null)
    {
        Say($"start {name} with build {build}.0.0{(withPackage ? "" : ", without the package")}");
        string[] tracker = withPackage ? ["--tracker", Tracker.Address] : [];
        silos[name] = new Child(
            "dotnet",
            [
                Places.Assembly($"Silo{build}", "Counters"),
                "--name",
                name,
                "--redis",
                Redis,
                "--directory",
                $"{ownDirectory ?? directory}",
                "--port",
                $"{Places.FreePort()}",
                "--gateway",
                $"{Places.FreePort()}",
                .. tracker,
            ]
        );
        return silos[name].SaysAsync("Application started");
    }

    public Task StopSiloAsync(string name)
    {
        Say($"send SIGTERM to {name}");
        return silos[name].TerminateAsync();
    }

    public void KillSilo(string name)
    {
        Say($"send SIGKILL to {name}");
        killed.Add(name);
        silos[name].Dispose();
    }

    public Task<string> ControlAsync(string words)
    {
        Say($"qvtctl {words}");
        return Tracker.ControlAsync(words);
    }

    /// <summary>Tells the load which share of the cluster's first rollout belongs to build 2.</summary>
    public void ExpectShare(uint percent) =>
        Load.Expect(key => RolloutSlots.Takes(rollout: 1, 100 * percent, RolloutSlots.Slot("counter", key)) ? 2 : 1);

    /// <summary>Waits until every grain has answered once more, and prints where they are.</summary>
    public async Task CallAllAsync()
    {
        await Load.AllAnsweredAsync();
        string spread = string.Join(", ", Load.Spread.Select(silo => $"{silo.Value} on {silo.Key}"));
        Say($"    grains: {spread}; {Load.Figures.Failed} calls failed so far");
    }

    /// <summary>Ends the load, and prints its figures.</summary>
    public async Task<Figures> FinishAsync()
    {
        await Load.DisposeAsync();
        foreach (Exception error in Load.Errors.Values)
        {
            Say($"calls failed with {error.GetType().Name}: {error.Message}");
        }

        await using ConnectionMultiplexer connection = await ConnectionMultiplexer.ConnectAsync(Redis);
        RedisValue[] others = await connection.GetDatabase().ListRangeAsync(ICounterGrain.DoubledKey);

        // The grains of a killed silo could not say that they ended.
        Figures figures = Load.Figures with { Doubled = others.Count(silo => !killed.Contains(silo.ToString())) };
        print($"{figures}");
        return figures;
    }

    public async ValueTask DisposeAsync()
    {
        string logs = Directory.CreateDirectory(Path.Combine(Places.Root, "build/log/orleans", title)).FullName;
        Task calls = load?.DisposeAsync().AsTask() ?? Task.CompletedTask;
        foreach (var (name, silo) in silos)
        {
            silo.Dispose();
            await File.WriteAllTextAsync(Path.Combine(logs, $"{name}.log"), silo.Output);
        }

        redis?.Dispose();
        Tracker.Dispose();
        await Task.WhenAll(calls, client?.StopAsync() ?? Task.CompletedTask)
            .WaitAsync(TimeSpan.FromSeconds(3))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        client?.Dispose();
    }

    private void Say(string text) => print($"{clock.Elapsed.TotalSeconds, 5:F0} s  {text}");
}
