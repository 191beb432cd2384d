using System.Diagnostics;
using System.Net;

namespace Quark.Version.Client;

/// <summary>
/// One address of an endpoint. It may belong to a balancer, so a new connection to it may reach another tracker.
/// </summary>
/// <remarks>The lock of <see cref="Trackers"/> guards it.</remarks>
internal sealed class TrackerAddress(Uri endpoint, IPAddress ip)
{
    /// <summary>How many connections the client replaces without a pause.</summary>
    private const int QuickMoves = 4;

    /// <summary>After the quick moves, the client replaces one connection in this time.</summary>
    private const int MoveIntervalMs = 3000;

    // Each move adds an interval to this time. From this time on, all quick moves are allowed again.
    private long restedAtMs;

    public Uri Endpoint => endpoint;

    public IPAddress Ip => ip;

    public Connection? Connection { get; set; }

    /// <summary>The timestamp at which the client last left this address, or 0.</summary>
    public long LeftAt { get; private set; }

    /// <summary>Notes the time, and retires the connection unless too many were retired lately.</summary>
    public void Leave()
    {
        LeftAt = Stopwatch.GetTimestamp();

        long nowMs = Environment.TickCount64;
        long nextRestedAtMs = Math.Max(restedAtMs, nowMs) + MoveIntervalMs;
        if (nextRestedAtMs - nowMs <= QuickMoves * MoveIntervalMs)
        {
            restedAtMs = nextRestedAtMs;
            Disconnect();
        }
    }

    public void Disconnect()
    {
        Connection?.Retire();
        Connection = null;
    }
}
