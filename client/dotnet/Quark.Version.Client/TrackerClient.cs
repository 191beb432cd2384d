using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using static Quark.Version.V1.VersionTracker;

namespace Quark.Version.Client;

/// <summary>Calls one of several trackers, and turns to the next one if it fails or is cut from its store.</summary>
/// <remarks>All threads may share a client.</remarks>
public sealed class TrackerClient : IDisposable
{
    private readonly TrackerOptions settings;
    private readonly BearerToken token;
    private readonly List<GrpcChannel> replaced = []; // calls may still run on them
    private volatile (Uri Address, GrpcChannel Channel)[] trackers;
    private string certificates;
    private int current;

    /// <summary>Checks the options and reads their files. The first call connects.</summary>
    /// <exception cref="ArgumentException">An option is wrong. The message names it.</exception>
    public TrackerClient(TrackerOptions options, ILogger? logger = null)
    {
        options.Validate();
        Cluster = options.Cluster;
        settings = options;
        Logger = logger ?? NullLogger.Instance;
        token = new BearerToken(options);
        certificates = Channels.Certificates(options);
        trackers = Channels.Open(options);
        current = Random.Shared.Next(trackers.Length); // so that silos with the same options spread over the trackers
    }

    /// <summary>The cluster of leases and watches. Put it into your own requests too.</summary>
    public string Cluster { get; }

    internal ILogger Logger { get; }

    internal bool HasManyTrackers => trackers.Length > 1;

    /// <summary>
    /// Calls any unary method with the token and a deadline. After a transient error, it asks each other tracker once.
    /// All get the same <c>RequestId</c>, so a write acts once.
    /// If the answer has an <c>Age</c>, its tracker is cut from its store, and the next call goes to the next tracker.
    /// </summary>
    /// <example><c>await client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call))</c></example>
    /// <exception cref="TrackerException">A tracker refused the call, or none answered.</exception>
    public async Task<T> CallAsync<T>(Func<VersionTrackerClient, CallOptions, AsyncUnaryCall<T>> method, CancellationToken cancel = default)
    {
        Interceptor[] interceptors = HasManyTrackers ? [new RequestId()] : [];
        for (int tries = 1; ; tries++)
        {
            TimeSpan timeout = tries < trackers.Length ? settings.CallTimeout / trackers.Length : settings.CallTimeout;
            try
            {
                T answer = default!;
                int index = await UseTrackerAsync(async (tracker, options) =>
                {
                    using AsyncUnaryCall<T> call = method(tracker, options.WithDeadline(DateTime.UtcNow + timeout));
                    answer = await call.ConfigureAwait(false);
                }, cancel, interceptors).ConfigureAwait(false);
                if (answer is IMessage message && message.Descriptor.FindFieldByName("age")?.Accessor.HasValue(message) == true)
                {
                    TurnFrom(index);
                }
                return answer;
            }
            catch (TrackerException error) when (error.IsTransient && tries < trackers.Length)
            {
                Logger.LogDebug("Asking the next tracker after {Error}", error.Message);
            }
        }
    }

    /// <summary>Closes the connections. Dispose leases and watches first.</summary>
    public void Dispose()
    {
        lock (replaced)
        {
            replaced.ForEach(channel => channel.Dispose());
            Array.ForEach(trackers, tracker => tracker.Channel.Dispose());
        }
    }

    /// <summary>Runs calls on the current tracker, and returns its index. After a transient error, the next tracker is the current one.</summary>
    internal async Task<int> UseTrackerAsync(Func<VersionTrackerClient, CallOptions, Task> use, CancellationToken cancel, params Interceptor[] interceptors)
    {
        int index = Volatile.Read(ref current);
        try
        {
            await use(new(trackers[index].Channel.Intercept(interceptors)), new(token.Headers(), cancellationToken: cancel)).ConfigureAwait(false);
            return index;
        }
        catch (RpcException cause)
        {
            cancel.ThrowIfCancellationRequested();
            var error = new TrackerException(trackers[index].Address, cause);
            if (error.IsTransient || error.Metadata.ContainsKey("age_ms"))
            {
                TurnFrom(index);
                TakeRenewedCertificates();
            }
            throw error;
        }
    }

    // If several calls give up the same tracker, the client turns only once.
    private void TurnFrom(int index) => Interlocked.CompareExchange(ref current, (index + 1) % trackers.Length, index);

    private void TakeRenewedCertificates()
    {
        lock (replaced)
        {
            try
            {
                if (Channels.Certificates(settings) is var renewed && renewed != certificates)
                {
                    var opened = Channels.Open(settings);
                    replaced.AddRange(trackers.Select(tracker => tracker.Channel));
                    (trackers, certificates) = (opened, renewed);
                }
            }
            catch (ArgumentException error)
            {
                Logger.LogWarning("The client keeps its old certificates: {Error}", error.Message);
            }
        }
    }
}
