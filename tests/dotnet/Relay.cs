using System.Net;
using System.Net.Sockets;

namespace Tests;

/// <summary>
/// Passes TCP connections on to a server on loopback. A test can make it lose the server's answers, or cut it.
/// </summary>
public sealed class Relay : IDisposable
{
    private readonly TcpListener listener;
    private volatile CancellationTokenSource cut = new();
    private volatile bool losesAnswers;
    private int connections;
    private int openConnections;

    public Relay(string server, IPEndPoint? own = null)
    {
        listener = new(own ?? new(IPAddress.Loopback, 0));
        listener.Start();
        _ = AcceptAsync(IPEndPoint.Parse(server));
    }

    public string Address => $"{listener.LocalEndpoint}";

    /// <summary>How many connections the relay has accepted.</summary>
    public int Connections => Volatile.Read(ref connections);

    public int OpenConnections => Volatile.Read(ref openConnections);

    public void LoseAnswers() => losesAnswers = true;

    /// <summary>Closes all connections, and each new one.</summary>
    public void Cut() => cut.Cancel();

    public void Mend() => (losesAnswers, cut) = (false, new());

    public void Dispose()
    {
        Cut();
        listener.Dispose();
    }

    private async Task AcceptAsync(IPEndPoint server)
    {
        while (true)
        {
            TcpClient accepted = await listener.AcceptTcpClientAsync();
            Interlocked.Increment(ref connections);
            Interlocked.Increment(ref openConnections);
            _ = ServeAsync(accepted, server, cut.Token).ContinueWith(_ => Interlocked.Decrement(ref openConnections));
        }
    }

    private async Task ServeAsync(TcpClient accepted, IPEndPoint server, CancellationToken cancel)
    {
        using TcpClient front = accepted,
            back = new();
        front.NoDelay = back.NoDelay = true;
        await back.ConnectAsync(server, cancel);
        await Task.WhenAny(
            front.GetStream().CopyToAsync(back.GetStream(), cancel),
            AnswerAsync(back.GetStream(), front.GetStream(), cancel)
        );
    }

    private async Task AnswerAsync(Stream from, Stream to, CancellationToken cancel)
    {
        byte[] buffer = new byte[16384];
        while (await from.ReadAsync(buffer, cancel) is > 0 and int size)
        {
            await to.WriteAsync(buffer.AsMemory(0, losesAnswers ? 0 : size), cancel);
        }
    }
}
