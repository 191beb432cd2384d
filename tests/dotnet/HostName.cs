using System.Net;

namespace Tests;

/// <summary>
/// A name with one address on loopback for each server.
/// Until <see cref="ListAll"/>, look-ups give only the first address.
/// </summary>
public sealed class HostName : IDisposable
{
    private readonly int port = Places.FreePort();
    private readonly IPAddress[] addresses;
    private volatile int listed = 1;

    public HostName(params string[] servers)
    {
        addresses = [.. servers.Select((_, index) => IPAddress.Parse($"127.0.0.{index + 1}"))];
        Relays = [.. servers.Zip(addresses, (server, address) => new Relay(server, new(address, port)))];
    }

    public Relay[] Relays { get; }

    public void ListAll() => listed = addresses.Length;

    public TrackerClient Connect() =>
        new(new() { Endpoints = $"trackers.invalid:{port}" }, null, _ => addresses[..listed]);

    public void Dispose() => Array.ForEach(Relays, relay => relay.Dispose());
}
