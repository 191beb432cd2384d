using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quark.Version.Orleans;

namespace Tests;

/// <summary>What the host of a silo sees of the package: health, the switch, and traces.</summary>
public sealed class HostingTests : SiloTest
{
    [Fact]
    public async Task TheHealthCheckFollowsTheSilo()
    {
        TestSilo old = await Start("old");
        await Shows(old, HealthStatus.Healthy, "Serving");
        await Operate("silo cordon old");
        await Shows(old, HealthStatus.Degraded, "Cordoned");
        await Operate("silo stage old");
        await Shows(old, HealthStatus.Unhealthy, "Staged");
        await Operate("silo uncordon old");

        await Operate("rollout start plain 2.0.0 --steps 50%,100% --step-time 1h");
        TestSilo fresh = await Start("new", "2.0.0");
        await Operate("rollout rollback plain");
        await Shows(fresh, HealthStatus.Unhealthy, "RolledBack");

        // Now only the bad version can serve, so it must get requests.
        await Operate("silo drain old");
        await Shows(old, HealthStatus.Unhealthy, "Draining");
        await Shows(fresh, HealthStatus.Healthy, "Serving");

        Tracker.Kill();
        await Shows(fresh, HealthStatus.Degraded, "Serving, not connected to a tracker");
        var state = fresh.Get<IQuarkSilo>();
        await fresh.Host.StopAsync();
        Assert.Equal(SiloState.Stopping, state.State);
    }

    [Fact]
    public async Task ASiloWithThePackageOffIsPlainOrleans()
    {
        TestSilo silo = await Start("off", configure: options =>
            (options.Enabled, options.Endpoints, options.StopGrace) = (false, null, TimeSpan.FromHours(1))
        );
        Assert.Equal(("off", 1), await silo.Grain("plain", "a").Ask());
        await Shows(silo, HealthStatus.Healthy, "Disabled");
        Assert.Equal(new HostOptions().ShutdownTimeout, silo.Get<IOptions<HostOptions>>().Value.ShutdownTimeout);
        Assert.Equal(
            new SiloMessagingOptions().MaxForwardCount,
            silo.Get<IOptions<SiloMessagingOptions>>().Value.MaxForwardCount
        );
        await silo.Host.StopAsync().WaitAsync(Wait.Patience);
    }

    [Fact]
    public async Task OnlyTheLastSiloStopsWithoutItsGrace()
    {
        TestSilo last = await Start("last", configure: options =>
            (options.StopGrace, options.DrainTime) = (TimeSpan.FromHours(1), TimeSpan.FromHours(1))
        );
        TestSilo first = await Start("first", configure: options => options.StopGrace = TimeSpan.FromSeconds(4));
        await first.Ask("local", Keys);
        var took = Stopwatch.StartNew();
        await first.Host.StopAsync();
        Assert.True(took.Elapsed >= TimeSpan.FromSeconds(4));

        await Wait.Until(() =>
            last.Get<IClusterMembershipService>()
                .CurrentSnapshot.Members.Values.Any(silo => silo.Status == SiloStatus.Dead)
        );
        await last.Host.StopAsync().WaitAsync(Wait.Patience);
        Assert.Equal(Keys.Order(), last.Script.Left.Order());
    }

    [Fact]
    public async Task HeartbeatsAndWatchesMakeNoSpans()
    {
        ConcurrentQueue<Activity> spans = [];
        var isThisTest = new AsyncLocal<bool> { Value = true };
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is "System.Net.Http" or "Grpc.Net.Client",
            // OpenTelemetry's default sampler follows the parent in this way.
            Sample = (ref span) =>
                isThisTest.Value
                && (span.Parent == default || span.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded))
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        int beats = 0;
        await using var lease = new SiloLease(Client, Describe("traced"))
        {
            Activity = () => new() { Actors = (uint)Interlocked.Increment(ref beats) },
        };
        await lease.StartAsync();
        int ofTheStart = spans.Count;
        Assert.NotEqual(0, ofTheStart);

        await using var watch = new ClusterWatch(Client);
        await watch.WaitAsync(_ => true).WaitAsync(Wait.Patience);
        await Wait.Until(() =>
        {
            lease.RenewNow();
            return Volatile.Read(ref beats) > 3;
        });
        Assert.Equal(ofTheStart, spans.Count);
        Assert.DoesNotContain(spans, span => span.Source.Name == "System.Net.Http");
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        silo.Services.AddHealthChecks().AddQuarkVersions();

    private static Task Shows(TestSilo silo, HealthStatus status, string description) =>
        Wait.Until(
            async () =>
                (await silo.Get<HealthCheckService>().CheckHealthAsync()).Entries["qvt"] is var entry
                && (entry.Status, entry.Description) == (status, description),
            $"the health {status}: {description}"
        );
}
