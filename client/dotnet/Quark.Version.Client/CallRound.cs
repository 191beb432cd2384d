using System.Diagnostics;
using System.Net.Sockets;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Quark.Version.Client;

/// <summary>Sends one call to one tracker after the other, until one answers or the call times out.</summary>
/// <remarks>
/// The try at a silent tracker stays open while the next tracker is asked, because the tracker may only be slow.
/// </remarks>
/// <param name="client">Has the connections.</param>
/// <param name="send">Makes one try with the given time, and releases the connection.</param>
/// <param name="patience">After this silence, the round asks the next tracker.</param>
internal sealed class CallRound<T>(
    TrackerClient client,
    Func<Connection, TimeSpan, CancellationToken, Task<T>> send,
    TimeSpan patience
)
{
    private readonly long beganAt = Stopwatch.GetTimestamp();
    private readonly List<(Connection Connection, Task<T> Answer)> running = [];
    private readonly List<(Connection Connection, TrackerException Error)> failed = [];

    private TimeSpan TimeLeft => client.CallTimeout - Stopwatch.GetElapsedTime(beganAt);

    public async Task<T> RunAsync(CancellationToken cancel)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            Begin(client.Trackers.Take(), over.Token);
            return await FirstAnswerAsync(over.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancel); // callers compare the token with their own
        }
        finally
        {
            if (running.Count > 0)
            {
                await over.CancelAsync().ConfigureAwait(false);
                Task rest = Task.WhenAll(running.Select(each => each.Answer));
                await rest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>
    /// The caller must learn that its write may have acted. An address where nobody listens tells it least.
    /// </summary>
    private static int Importance(TrackerException error) =>
        error switch
        {
            { Reason: "UNCERTAIN" } => 4,
            { Code: StatusCode.DeadlineExceeded } => 3,
            { Reason.Length: > 0 } => 2,
            { InnerException: RpcException { Status.DebugException: SocketException } } => 0,
            _ => 1,
        };

    private async Task<T> FirstAnswerAsync(CancellationToken cancel)
    {
        while (running.Count > 0)
        {
            Task any = running is [var only] ? only.Answer : Task.WhenAny(running.Select(each => each.Answer));
            await any.WaitAsync(patience, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            int ended = running.FindIndex(each => each.Answer.IsCompleted);
            if (ended < 0)
            {
                running.ForEach(silent => client.Trackers.Leave(silent.Connection));
                await AskNextAsync(mayRepeat: true, cancel).ConfigureAwait(false);
                continue;
            }

            var (connection, answer) = running[ended];
            running.RemoveAt(ended);
            try
            {
                return await answer.ConfigureAwait(false);
            }
            catch (TrackerException error) when (error.IsTransient)
            {
                client.Logger.LogDebug("A try of a call failed: {Error}", error.Message);
                failed.Add((connection, error));
            }

            if (failed.Count < client.Trackers.RoundLength)
            {
                await AskNextAsync(mayRepeat: false, cancel).ConfigureAwait(false);
            }
        }
        throw failed.Select(each => each.Error).MaxBy(Importance)!;
    }

    /// <summary>
    /// Begins a try on the current connection.
    /// If a try has failed there, it does so only with <paramref name="mayRepeat"/>.
    /// </summary>
    private async Task AskNextAsync(bool mayRepeat, CancellationToken cancel)
    {
        // With less time, a healthy tracker would seem silent.
        if (TimeLeft < patience / 2)
        {
            return;
        }

        await client.Trackers.PrepareAsync(cancel).ConfigureAwait(false);
        Connection next = client.Trackers.Take();
        bool isAsked = running.Exists(each => each.Connection == next);
        bool hasFailed = failed.Exists(each => each.Connection == next);
        if (isAsked || (hasFailed && !mayRepeat))
        {
            next.Release();
            return;
        }
        Begin(next, cancel);
    }

    private void Begin(Connection connection, CancellationToken cancel) =>
        running.Add((connection, send(connection, TimeLeft, cancel)));
}
