using System.Net;
using System.Net.Sockets;

namespace Quark.Version.Client;

/// <summary>
/// One entry of <see cref="TrackerOptions.Endpoints"/>, with the addresses that its last successful look-up gave.
/// </summary>
/// <remarks>Callers hold the lock that they gave to the constructor.</remarks>
internal sealed class TrackerEndpoint
{
    private const int LookUpIntervalMs = 1000;

    private readonly Func<string, IPAddress[]> resolve;
    private readonly Lock gate;
    private readonly bool isNumeric;
    private long nextLookUpAtMs;

    public TrackerEndpoint(Uri url, Func<string, IPAddress[]> resolve, Lock gate)
    {
        Url = url;
        this.resolve = resolve;
        this.gate = gate;

        if (IPAddress.TryParse(url.IdnHost, out IPAddress? ip))
        {
            isNumeric = true;
            Addresses = [new(url, ip)];
        }
    }

    public Uri Url { get; }

    public TrackerAddress[] Addresses { get; private set; } = [];

    /// <summary>The newest look-up. It never fails, and no timeout ends it.</summary>
    public Task LookUp { get; private set; } = Task.CompletedTask;

    /// <summary>Why the last look-up failed, or null.</summary>
    public string? Failure { get; private set; }

    public bool AwaitsFirstLookUp => Addresses.Length == 0 && Failure is null;

    /// <summary>Begins a look-up, unless one runs or began less than a second ago. Returns whether it did.</summary>
    public bool BeginLookUp()
    {
        if (isNumeric || !LookUp.IsCompleted || Environment.TickCount64 < nextLookUpAtMs)
        {
            return false;
        }
        nextLookUpAtMs = Environment.TickCount64 + LookUpIntervalMs;

        // A look-up blocks its thread. On a thread of the pool, a slow one would delay other endpoints and the host.
        const TaskCreationOptions OwnThread =
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;
        LookUp = Task.Factory.StartNew(Resolve, CancellationToken.None, OwnThread, TaskScheduler.Default);
        return true;
    }

    private void Resolve()
    {
        IPAddress[] found = [];
        string? failure;
        try
        {
            found = resolve(Url.IdnHost);
            failure = found.Length == 0 ? "the name has no address" : null;
        }
        catch (Exception error) when (error is SocketException or ArgumentException)
        {
            failure = error.Message;
        }

        lock (gate)
        {
            Failure = failure;
            if (failure is null)
            {
                ReplaceAddresses(found);
            }
        }
    }

    private void ReplaceAddresses(IPAddress[] found)
    {
        TrackerAddress[] before = Addresses;
        TrackerAddress KeepOrMake(IPAddress ip) => Array.Find(before, known => known.Ip.Equals(ip)) ?? new(Url, ip);
        Addresses = [.. found.Distinct().Select(KeepOrMake)];

        foreach (TrackerAddress gone in before.Except(Addresses))
        {
            gone.Disconnect();
        }
    }
}
