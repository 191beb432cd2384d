using Grpc.Net.Client;

namespace Quark.Version.Client;

/// <summary>A channel to one address. After it is retired, it stays open until its last call has ended.</summary>
internal sealed class Connection(TrackerAddress address, GrpcChannel channel)
{
    private readonly CancellationTokenSource retired = new();
    private int users = 1; // the address is a user until it retires the connection

    public TrackerAddress Address => address;

    public GrpcChannel Channel => channel;

    /// <summary>Is cancelled when the connection gets no more calls.</summary>
    public CancellationToken Retired => retired.Token;

    public bool IsClosed => Volatile.Read(ref users) == 0;

    public void Hold() => Interlocked.Increment(ref users);

    public void Release()
    {
        if (Interlocked.Decrement(ref users) == 0)
        {
            channel.Dispose();
        }
    }

    public void Retire()
    {
        _ = retired.CancelAsync(); // the callbacks must not run under the caller's lock
        Release();
    }
}
