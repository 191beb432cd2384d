using System.Diagnostics;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quark.Version.V1;
using static Quark.Version.V1.VersionTracker;

namespace Quark.Version.Client;

/// <summary>
/// Calls one of several trackers. If that one is cut from its store, is silent, or is not a tracker, the client looks
/// the names up again. It then connects anew, to another address if there is one.
/// </summary>
/// <remarks>All threads may share a client.</remarks>
public sealed class TrackerClient : IDisposable
{
    private readonly TrackerOptions settings;
    private readonly BearerToken token;
    private readonly OwnCluster ownCluster;

    /// <summary>Checks the options and reads their files. The first call connects.</summary>
    /// <exception cref="ArgumentException">An option is wrong. The message names it.</exception>
    public TrackerClient(TrackerOptions options, ILogger? logger = null)
        : this(options, logger, Dns.GetHostAddresses) { }

    internal TrackerClient(TrackerOptions options, ILogger? logger, Func<string, IPAddress[]> resolve)
    {
        options.Validate();

        Cluster = options.Cluster;
        settings = options;
        Logger = logger ?? NullLogger.Instance;
        token = new BearerToken(options);
        ownCluster = new OwnCluster(Cluster);
        Queries = new Queries(Cluster);
        Trackers = new Trackers(options, Logger, resolve);
    }

    /// <summary>The cluster of leases, of watches, and of each request that names no cluster.</summary>
    public string Cluster { get; }

    internal ILogger Logger { get; }

    internal Trackers Trackers { get; }

    internal Queries Queries { get; }

    internal TimeSpan CallTimeout => settings.CallTimeout;

    /// <summary>
    /// Calls any unary method with the token and a deadline. After a transient error or a silence, it asks the next
    /// tracker. All get the same <c>RequestId</c>, so a write acts once. If the answer has an <c>Age</c>, its tracker
    /// is cut from its store, and the next call goes to the next tracker.
    /// </summary>
    /// <example><c>await client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call))</c></example>
    /// <exception cref="TrackerException">A tracker refused the call, or none answered.</exception>
    public Task<T> CallAsync<T>(
        Func<VersionTrackerClient, CallOptions, AsyncUnaryCall<T>> method,
        CancellationToken cancel = default
    ) => CallAsync(method, IsAged, CallTimeout, cancel);

    /// <summary>
    /// Picks the silo for an actor: call the first silo of the answer.
    /// The answer is the route of the actor's slot, so equally good silos share the actors.
    /// Without an actor id, each pick takes a random slot. Each pick asks the tracker.
    /// </summary>
    /// <param name="request">As for a find. It may have <c>Labels</c> and a <c>PreferredZoneId</c>.</param>
    /// <param name="cancel">Ends the call.</param>
    /// <exception cref="TrackerException">A tracker refused the call, or none answered.</exception>
    public async Task<FindCompatibleSilosResponse> PickAsync(
        FindCompatibleSilosRequest request,
        CancellationToken cancel = default
    )
    {
        FindCompatibleSilosRequest pick = request.Clone();
        pick.Pick = true;

        return await CallAsync((tracker, call) => tracker.FindCompatibleSilosAsync(pick, call), cancel)
            .ConfigureAwait(false);
    }

    /// <summary>Closes the connections. Dispose leases and watches first.</summary>
    public void Dispose() => Trackers.Dispose();

    /// <summary>
    /// Calls a unary method. The client leaves a tracker whose answer meets <paramref name="showsCut"/>.
    /// It leaves a silent one after <paramref name="longestSilence"/> at the latest.
    /// </summary>
    internal async Task<T> CallAsync<T>(
        Func<VersionTrackerClient, CallOptions, AsyncUnaryCall<T>> method,
        Func<T, bool> showsCut,
        TimeSpan longestSilence,
        CancellationToken cancel
    )
    {
        var requestId = new RequestId();
        long beganAt = Stopwatch.GetTimestamp();

        while (true)
        {
            await Trackers.PrepareAsync(cancel).ConfigureAwait(false);
            Task? lookUp = Trackers.NextFirstLookUp();
            TimeSpan share = CallTimeout / Trackers.RoundLength;
            TimeSpan patience = share < longestSilence ? share : longestSilence;

            try
            {
                return await new CallRound<T>(this, SendAsync, patience).RunAsync(cancel).ConfigureAwait(false);
            }
            catch (TrackerException error) when (error.IsTransient && lookUp is not null && MayWait(beganAt, patience))
            {
                // The round could not ask the trackers of a name whose look-up is slow.
                await lookUp.WaitAsync(patience, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        async Task<T> SendAsync(Connection connection, TimeSpan timeout, CancellationToken over)
        {
            T answer = default!;
            await UseAsync(connection, AskAsync, over).ConfigureAwait(false);
            if (showsCut(answer))
            {
                Trackers.Leave(connection);
            }
            return answer;

            async Task AskAsync(CallOptions options)
            {
                CallInvoker invoker = connection.Channel.Intercept(ownCluster, requestId, Queries);
                var tracker = new VersionTrackerClient(invoker);
                using AsyncUnaryCall<T> call = method(tracker, options.WithDeadline(DateTime.UtcNow + timeout));
                answer = await call.ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Runs a stream on the current connection.
    /// If the client retires that connection, this ends the stream and returns.
    /// </summary>
    internal async Task StreamAsync(Func<VersionTrackerClient, CallOptions, Task> stream, CancellationToken cancel)
    {
        await Trackers.PrepareAsync(cancel).ConfigureAwait(false);
        Connection connection = Trackers.Take();

        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancel, connection.Retired);
        try
        {
            await UseAsync(connection, options => stream(new(connection.Channel), options), over.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (connection.Retired.IsCancellationRequested)
        {
            // Another call has left this tracker.
        }
    }

    private static bool IsAged<T>(T answer) =>
        answer is IMessage message && message.Descriptor.FindFieldByName("age")?.Accessor.HasValue(message) == true;

    /// <summary>Whether a call may wait this much longer for the first look-up of a name.</summary>
    private bool MayWait(long beganAt, TimeSpan time) =>
        Stopwatch.GetElapsedTime(beganAt) + time < Trackers.LookUpPatience;

    /// <summary>
    /// Runs a call, and releases its connection.
    /// It leaves the tracker after an error that another tracker may not give.
    /// </summary>
    private async Task UseAsync(Connection connection, Func<CallOptions, Task> call, CancellationToken cancel)
    {
        try
        {
            await call(new(token.Headers(), cancellationToken: cancel)).ConfigureAwait(false);
        }
        catch (RpcException cause)
        {
            cancel.ThrowIfCancellationRequested();
            var error = new TrackerException(connection.Address.Endpoint, cause);
            if (error.IsTransient || error.Metadata.ContainsKey("age_ms"))
            {
                Trackers.Leave(connection);
            }
            throw error;
        }
        finally
        {
            connection.Release();
        }
    }
}
