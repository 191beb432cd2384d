using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Quark.Version.Client;

/// <summary>Chooses the connection that the calls, leases and watches of a client share.</summary>
/// <remarks>
/// A user waits for <see cref="PrepareAsync"/>, takes the current connection, and releases it after its call.
/// If the tracker is cut from its store, is silent, or is not a tracker, the user calls <see cref="Leave"/>.
/// The next user then looks the names up again, and gets the address that was left longest ago.
/// If a look-up is slow or fails, the addresses from before stay in use. All threads may call this class.
/// </remarks>
internal sealed class Trackers : IDisposable
{
    private const int ShortestRound = 3;
    private static readonly TimeSpan QuickLookUp = TimeSpan.FromMilliseconds(100);

    private readonly Lock gate = new();
    private readonly TrackerOptions options;
    private readonly ILogger logger;
    private readonly TrackerEndpoint[] endpoints;
    private readonly List<Connection> opened = [];
    private SslClientAuthenticationOptions tls;
    private string certificates;
    private Task quickLookUps = Task.CompletedTask;
    private Connection? current;
    private bool isDisposed;

    public Trackers(TrackerOptions options, ILogger logger, Func<string, IPAddress[]> resolve)
    {
        this.options = options;
        this.logger = logger;
        certificates = Channels.Certificates(options);
        endpoints = [.. Channels.ParseEndpoints(options).Select(url => new TrackerEndpoint(url, resolve, gate))];
        tls = Channels.ReadTls(options);
    }

    /// <summary>
    /// How long a call waits for the first look-up of a name. With the default, it outlasts two silent name servers.
    /// </summary>
    public TimeSpan LookUpPatience => 3 * options.CallTimeout;

    /// <summary>
    /// How many connections a call tries in a row. A single address gets several, because it may be a balancer.
    /// </summary>
    public int RoundLength => Math.Max(ShortestRound, AddressCount);

    private int AddressCount
    {
        get
        {
            lock (gate)
            {
                return endpoints.Sum(endpoint => endpoint.Addresses.Length);
            }
        }
    }

    /// <summary>Completes when one more name has the result of its first look-up. Null if all have it.</summary>
    public Task? NextFirstLookUp()
    {
        lock (gate)
        {
            TrackerEndpoint[] waiting = Array.FindAll(endpoints, endpoint => endpoint.AwaitsFirstLookUp);
            return waiting.Length > 0 ? Task.WhenAny(waiting.Select(endpoint => endpoint.LookUp)) : null;
        }
    }

    /// <summary>
    /// Looks the names up if there is no current connection. It waits for a slow look-up only if no address is known.
    /// </summary>
    public async Task PrepareAsync(CancellationToken cancel)
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(isDisposed, typeof(TrackerClient));
            if (current is not null)
            {
                return;
            }
            BeginLookUps();
        }
        await quickLookUps.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(LookUpPatience);
        while (NextFirstLookUp() is { } lookUp && AddressCount == 0 && !patience.IsCancellationRequested)
        {
            await lookUp.WaitAsync(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        cancel.ThrowIfCancellationRequested();
    }

    /// <summary>Returns the current connection. The caller releases it.</summary>
    /// <exception cref="TrackerException">No name has an address yet.</exception>
    public Connection Take()
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(isDisposed, typeof(TrackerClient));
            if (current is null || current.Retired.IsCancellationRequested)
            {
                TrackerAddress address = ChooseAddress();
                address.Connection ??= Open(address);
                current = address.Connection;
            }

            current.Hold();
            return current;
        }
    }

    /// <summary>
    /// Gives up the tracker behind a connection. If several users give up the same one, the client moves only once.
    /// </summary>
    public void Leave(Connection connection)
    {
        lock (gate)
        {
            if (connection != current)
            {
                return;
            }

            current = null;
            connection.Address.Leave();
            TakeRenewedCertificates();
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            opened.ForEach(connection => connection.Channel.Dispose());
        }
    }

    private void BeginLookUps()
    {
        List<Task> begun = [];
        foreach (TrackerEndpoint endpoint in endpoints)
        {
            if (endpoint.BeginLookUp())
            {
                begun.Add(endpoint.LookUp);
            }
        }

        if (begun.Count > 0)
        {
            quickLookUps = Task.WhenAll(begun).WaitAsync(QuickLookUp);
        }
    }

    private TrackerAddress ChooseAddress()
    {
        // IPv4 comes first, because localhost has ::1, where few trackers listen.
        TrackerAddress? best = endpoints
            .SelectMany(endpoint => endpoint.Addresses)
            .OrderBy(address => address.LeftAt)
            .ThenBy(address => address.Ip.AddressFamily != AddressFamily.InterNetwork)
            .ThenBy(_ => Random.Shared.Next()) // so that silos with the same options spread over the trackers
            .FirstOrDefault();
        if (best is null)
        {
            string why = endpoints[0].Failure ?? "no name server has answered yet";
            var status = new Status(StatusCode.Unavailable, $"cannot look up the name: {why}");
            throw new TrackerException(endpoints[0].Url, new RpcException(status));
        }
        return best;
    }

    private Connection Open(TrackerAddress address)
    {
        var connection = new Connection(address, Channels.Open(address.Endpoint, address.Ip, tls, options));
        opened.RemoveAll(old => old.IsClosed);
        opened.Add(connection);
        return connection;
    }

    private void TakeRenewedCertificates()
    {
        try
        {
            string renewed = Channels.Certificates(options);
            if (renewed != certificates)
            {
                tls = Channels.ReadTls(options);
                certificates = renewed;
                opened.ForEach(connection => connection.Address.Disconnect());
            }
        }
        catch (ArgumentException error)
        {
            logger.LogWarning("The client keeps its old certificates: {Error}", error.Message);
        }
    }
}
