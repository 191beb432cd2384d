// A whole silo in .NET: registers, renews its lease, reports its calls, picks, and drains on SIGTERM or Ctrl-C.
// usage: dotnet run --project examples/dotnet http://localhost:7070 orders-1 11111
//
// With QVT_SERVICE and QVT_BUILD, the silo belongs to a service, and each new build gets a rollout.
// QVT_CLIENT_TLS_CA names the authority of the tracker's certificate,
// and QVT_TOKEN_FILE the file with the silo's token.
using System.Runtime.InteropServices;
using Quark.Version.Client;
using Quark.Version.V1;

if (args.Length != 3 || !uint.TryParse(args[2], out uint port))
{
    Console.Error.WriteLine("usage: Silo URL[,URL...] SILO-ID PORT");
    return 2;
}

var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, BeginToStop);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, BeginToStop);

var silo = new SiloInfo
{
    SiloId = args[1],
    Address = "127.0.0.1",
    Port = port,
};
silo.ActorTypeVersions["OrderActor"] = new() { Version = "2.1.0" };
try
{
    using var client = new TrackerClient(new() { Endpoints = args[0] });

    // A drain ends only when Activity reports no actors.
    // A real silo counts its actors, and saves them from DrainPhase.Unreachable on.
    await using var lease = new SiloLease(client, silo) { Activity = () => new() { Actors = 0 } };

    // A real silo does this for each call to an actor. The call fails if it throws before End, or if it hangs.
    using (RunningCall served = lease.Calls("OrderActor").Begin("order-17"))
    {
        served.End(failed: false);
    }
    await lease.StartAsync();

    // Find each type that you call once at the start, so that no release stops its version.
    // A caller calls the first silo of the route. It tries the next one only if the call cannot have begun.
    var pick = new FindCompatibleSilosRequest
    {
        ActorType = "OrderActor",
        Version = "2.1.0",
        ActorId = "order-17",
        Caller = silo.SiloId,
    };
    foreach (CompatibleSilo found in (await client.PickAsync(pick)).Silos)
    {
        Console.WriteLine($"found {found.SiloId} {found.Version} {found.Address}:{found.Port}");
    }

    await Task.WhenAny(stop.Task, lease.Superseded);
    await DrainAsync(lease);
    if (lease.Superseded.IsCompleted)
    {
        Console.WriteLine("superseded");
        return 1;
    }
}
catch (Exception error) when (error is TrackerException or ArgumentException)
{
    Console.Error.WriteLine($"refused: {error.Message}");
    return 1;
}

Console.WriteLine("left");
return 0;

// A start script may pass on a signal that the silo has got too. So a second signal must not end the process.
void BeginToStop(PosixSignalContext signal)
{
    signal.Cancel = true;
    stop.TrySetResult();
}

// The silo serves on until its callers know that it ends, and a heartbeat has said that it is empty.
static async Task DrainAsync(SiloLease lease)
{
    var leaveTime = TimeSpan.FromSeconds(20); // longer than the tracker's --cache-ttl
    using var deadline = new CancellationTokenSource(leaveTime);
    lease.Drain(leaveTime);
    while (lease.DrainPhase != DrainPhase.Empty && !lease.Superseded.IsCompleted && !deadline.IsCancellationRequested)
    {
        await Task.Delay(100);
    }
}
