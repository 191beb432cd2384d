using Google.Protobuf.WellKnownTypes;
using Quark.Version.V1;
using Xunit.v3;

// The tests wait most of the time.
[assembly: Parallelization(MaxThreads = 4)]

namespace Tests;

/// <summary>Gives each test a real qvtd of its own.</summary>
public abstract class TrackerTest : IAsyncLifetime
{
    protected Qvtd Tracker { get; } = new();

    protected TrackerClient Client => Tracker.Client;

    public virtual async ValueTask InitializeAsync() => await Tracker.StartAsync(durable: false);

    public virtual ValueTask DisposeAsync()
    {
        Tracker.Dispose();
        return ValueTask.CompletedTask;
    }

    protected static SiloInfo Describe(string id, string version = "1.0.0", int leaseSeconds = 600) =>
        new()
        {
            SiloId = id,
            Address = $"{id}.invalid",
            Port = 11111,
            LeaseTtl = new Duration { Seconds = leaseSeconds },
            ActorTypeVersions = { ["Order"] = new() { Version = version } },
        };

    /// <summary>Runs qvtctl, and accepts any harm, because the tests cut callers off on purpose.</summary>
    protected Task<string> Qvtctl(string words)
    {
        string[] checkedForHarm =
        [
            "silo cordon",
            "silo stage",
            "silo uncordon",
            "floor set",
            "policy set",
            "policy delete",
        ];
        return Tracker.ControlAsync(checkedForHarm.Any(words.StartsWith) ? $"{words} --yes" : words);
    }

    protected Task StatusShows(string rollout, string text) =>
        Wait.Until(async () => (await Qvtctl($"rollout status {rollout}")).Contains(text), text);

    protected Task Register(SiloInfo silo) =>
        Client.CallAsync((tracker, call) => tracker.RegisterSiloAsync(new() { Silo = silo }, call.WithWaitForReady()));

    protected async Task<SiloInfo?> RecordOf(string id) =>
        (
            await Client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call.WithWaitForReady()))
        ).Silos.SingleOrDefault(silo => silo.SiloId == id);

    protected Task<GetRolloutResponse> RolloutOf(string type) =>
        Client.CallAsync((tracker, call) => tracker.GetRolloutAsync(new() { ActorType = type }, call));

    protected async Task<Drain?> DrainOf(string id) =>
        (await Client.CallAsync((tracker, call) => tracker.GetDrainAsync(new() { SiloId = id }, call))).Drain;

    protected async Task<(string Certificate, string Key)> MakeCertificate(string name)
    {
        string path = $"{Tracker.Folder}/{name}";
        await Child.RunAsync(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-noenc",
            "-subj",
            $"/CN={name}",
            "-addext",
            $"subjectAltName=DNS:{name}",
            "-keyout",
            $"{path}.key",
            "-out",
            $"{path}.pem"
        );
        return ($"{path}.pem", $"{path}.key");
    }

    /// <summary>Waits until the watch has seen every change so far.</summary>
    protected async Task<ClusterSnapshot> CatchUp(ClusterWatch watch)
    {
        Position now = (await Tracker.FindAsync("Order")).Position;
        return await watch
            .WaitAsync(seen => seen.Position.StoreId == now.StoreId && seen.Position.Revision >= now.Revision)
            .WaitAsync(Wait.Patience);
    }
}
