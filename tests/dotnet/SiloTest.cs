using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Metadata;
using Quark.Version.Orleans;

namespace Tests;

/// <summary>Runs real Orleans silos inside the test's process.</summary>
public abstract class SiloTest : TrackerTest
{
    private readonly List<TestSilo> silos = [];
    private IPEndPoint? primary;

    protected static string[] Keys { get; } = [.. Enumerable.Range(0, 30).Select(number => $"key-{number}")];

    public override async ValueTask DisposeAsync()
    {
        foreach (TestSilo silo in Enumerable.Reverse(silos))
        {
            await silo.DisposeAsync();
        }
        await base.DisposeAsync();
    }

    protected Task<TestSilo> Start(
        string name,
        string version = "1.0.0",
        Action<QuarkVersionOptions>? configure = null,
        int interfaceVersion = 1
    ) => StartHost(name, orleans =>
        {
            orleans.UseQuarkVersions(Tracker.Address, options =>
            {
                (options.Version, options.StopGrace, options.CallTimeout) = (
                    version,
                    TimeSpan.FromMilliseconds(1),
                    TimeSpan.FromMinutes(1)
                );
                configure?.Invoke(options);
            });
            SetInterfaceVersion(orleans.Services, typeof(IProbe), interfaceVersion);
            Configure(orleans, version);
        });

    /// <summary>
    /// Starts a silo, and waits until all silos know each other. <paramref name="setUp"/> must add the package.
    /// The silo keeps Orleans' default grain directory, unless <paramref name="setUp"/> registers another one.
    /// </summary>
    protected async Task<TestSilo> StartHost(string name, Action<ISiloBuilder> setUp)
    {
        int port = Places.FreePort();
        primary ??= new IPEndPoint(IPAddress.Loopback, port);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(orleans =>
            setUp(
                orleans
                    .UseLocalhostClustering(port, gatewayPort: 0, primary)
                    .Configure<SiloOptions>(options => options.SiloName = name)
                    .Configure<QuarkVersionOptions>(options => options.KeepDefaultDirectory = true)
                    .AddMemoryGrainStorageAsDefault()
                    .AddPlacementDirector<OwnPlacement, OwnDirector>()
            )
        );
        builder.Services.AddSingleton<IHostLifetime, NoSignals>().AddSingleton<Script>().AddSingleton<ParcelCheck>();

        // A silo whose start fails is not disposed. Orleans does not stop its loops, and they would then run without a
        // pause until the process ends.
        var silo = new TestSilo(builder.Build());
        await silo.Host.StartAsync();
        silos.Add(silo);
        await Wait.Until(() =>
            silos.All(each => each.Get<IClusterManifestProvider>().Current.Silos.Count == silos.Count)
        );
        return silo;
    }

    /// <summary>Adds what the silos of one class of tests need.</summary>
    protected virtual void Configure(ISiloBuilder silo, string version) { }

    /// <summary>Runs qvtctl, and waits until all silos know of the change.</summary>
    protected async Task Operate(string words)
    {
        await Qvtctl(words);
        await Task.WhenAll(silos.Select(silo => CatchUp(silo.Get<TrackerLink>().Watch)));
    }

    /// <summary>Does what a <c>[Version]</c> on the interface would do in another build.</summary>
    internal static void SetInterfaceVersion(IServiceCollection services, Type versioned, int version) =>
        services.AddSingleton<IGrainInterfacePropertiesProvider>(new InterfaceVersion(versioned, version));

    private sealed class InterfaceVersion(Type versioned, int version) : IGrainInterfacePropertiesProvider
    {
        public void Populate(
            Type interfaceType,
            GrainInterfaceType grainInterfaceType,
            Dictionary<string, string> properties
        )
        {
            if (interfaceType == versioned)
            {
                properties[WellKnownGrainInterfaceProperties.Version] = $"{version}";
            }
        }
    }
}

public sealed class TestSilo : IAsyncDisposable
{
    private readonly MeterListener listener = new();
    private readonly ConcurrentBag<object?> outcomes = [];

    public TestSilo(IHost host)
    {
        Host = host;
        var meters = Get<IMeterFactory>();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "qvt.grain.moves" && instrument.Meter.Scope == meters)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(
            (_, _, tags, _) => outcomes.Add(tags.ToArray().ToDictionary()["outcome"])
        );
        listener.Start();
    }

    public IHost Host { get; }

    public Script Script => Get<Script>();

    public T Get<T>()
        where T : notnull => Host.Services.GetRequiredService<T>();

    public int Moves(string outcome) => outcomes.Count(outcome.Equals);

    public IProbe Grain(string type, string key) => Get<IGrainFactory>().GetGrain<IProbe>(GrainId.Create(type, key));

    public Task<(string Silo, int Calls)[]> Ask(string type, IEnumerable<string> keys) =>
        Task.WhenAll(keys.Select(key => Grain(type, key).Ask()));

    public async ValueTask DisposeAsync()
    {
        listener.Dispose();
        await Host.StopAsync(new CancellationToken(canceled: true))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ((IAsyncDisposable)Host).DisposeAsync();
    }
}
