using Quark.Version.Client;
using Quark.Version.V1;

namespace Upgrade;

/// <summary>
/// A tracker on loopback with a folder of its own. It keeps its port and its records when it starts again.
/// </summary>
public sealed class Qvtd : IDisposable
{
    private Child? process;

    public Qvtd() => Client = new TrackerClient(new() { Endpoints = Address, CallTimeout = Wait.Patience });

    public string Address { get; } = $"127.0.0.1:{Places.FreePort()}";

    public string HttpAddress { get; } = $"127.0.0.1:{Places.FreePort()}";

    public string Folder { get; } = Directory.CreateTempSubdirectory("qvt-dotnet-").FullName;

    public TrackerClient Client { get; }

    public Task StartAsync(bool durable = true, params string[] flags) =>
        StartAsync(durable ? $"sqlite:{Folder}/qvt.db" : "memory", flags);

    public Task StartAsync(string store, params string[] flags)
    {
        process = new Child(
            Places.Program("qvtd"),
            ["--grpc-listen", Address, "--http-listen", HttpAddress, "--store", store, .. flags]
        );
        return process.SaysAsync("ready grpc=");
    }

    public void Kill() => process?.Dispose();

    /// <summary>Runs qvtctl with these words, and returns what it printed.</summary>
    public Task<string> ControlAsync(string words) =>
        Child.RunAsync(Places.Program("qvtctl"), ["--endpoint", Address, "--timeout", "1m", .. words.Split(' ')]);

    public async Task<FindCompatibleSilosResponse> FindAsync(string actorType, string actorId = "") =>
        await Client.CallAsync(
            (tracker, call) =>
                tracker.FindCompatibleSilosAsync(
                    new() { ActorType = actorType, ActorId = actorId },
                    call.WithWaitForReady()
                )
        );

    public void Dispose()
    {
        Client.Dispose();
        Kill();
        Directory.Delete(Folder, recursive: true);
    }
}
