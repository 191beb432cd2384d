using System.Collections.Immutable;
using System.Diagnostics;
using Grpc.Core;
using Quark.Version.V1;
using static Quark.Version.V1.VersionTracker;
using Event = Quark.Version.V1.WatchResponse.EventOneofCase;

namespace Quark.Version.Client;

/// <summary>
/// Keeps a snapshot of the cluster up to date. After a break, the watch goes on by itself where it stopped.
/// It leaves a tracker that is silent or cut from its store.
/// It also repeats the client's newest queries, so that releases keep the silos that these need.
/// </summary>
public sealed class ClusterWatch : IAsyncDisposable
{
    // A tracker answers a new watch at once, and then sends something every 4 s.
    private static readonly TimeSpan FirstSilence = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(6);

    // After a loss of its counts, a tracker waits 30 s for its callers.
    private static readonly TimeSpan RepeatEvery = TimeSpan.FromSeconds(20);

    // The tracker limits the size of a request.
    private const int MostCountsInRequest = 200;

    private readonly TrackerClient client;
    private readonly bool repeatsDemand;
    private readonly Func<IEnumerable<DemandCount>>? demand;
    private readonly CancellationTokenSource stop = new();
    private readonly Retry retry;
    private readonly Task watching;
    private volatile TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ClusterSnapshot? snapshot;
    private volatile TrackerException? refusal;
    private volatile bool isLive;
    private ImmutableDictionary<(RecordKind, string), Record>.Builder? walk;
    private Position? position;
    private int unansweredTries;

    /// <summary>Begins to watch.</summary>
    /// <param name="client">Says which cluster.</param>
    /// <param name="demand">
    /// Returns which versions this process needed since it was last asked. The watch asks at least every 4 s.
    /// The tracker takes from it which versions are in use.
    /// </param>
    public ClusterWatch(TrackerClient client, Func<IEnumerable<DemandCount>>? demand = null)
        : this(client, demand, repeatsDemand: true) { }

    /// <summary>Begins to watch.</summary>
    /// <param name="client">Says which cluster.</param>
    /// <param name="demand">Returns which versions this process needed since it was last asked.</param>
    /// <param name="repeatsDemand">
    /// Whether the process may need these versions again at any time. The watch then repeats them as idle queries.
    /// </param>
    public ClusterWatch(TrackerClient client, Func<IEnumerable<DemandCount>>? demand, bool repeatsDemand)
    {
        this.repeatsDemand = repeatsDemand;
        this.client = client;
        this.demand = demand;

        retry = new Retry(client.Logger, $"watch of the cluster {client.Cluster}");
        watching = Task.Run(KeepWatchingAsync);
    }

    /// <summary>
    /// The newest snapshot, or null before the first one. It stays while no tracker answers or reaches its store.
    /// </summary>
    public ClusterSnapshot? Snapshot => snapshot;

    /// <summary>Whether a tracker delivers changes now. If not, the snapshot may be old.</summary>
    public bool IsLive => isLive;

    /// <summary>Waits until the newest snapshot meets the condition, and returns it.</summary>
    /// <exception cref="TrackerException">There is no snapshot yet, and the tracker refuses the watch.</exception>
    public async Task<ClusterSnapshot> WaitAsync(
        Func<ClusterSnapshot, bool> condition,
        CancellationToken cancel = default
    )
    {
        while (true)
        {
            Task next = changed.Task;
            ObjectDisposedException.ThrowIf(stop.IsCancellationRequested, this);
            switch (snapshot)
            {
                case { } newest when condition(newest):
                    return newest;
                case null when refusal is { } error:
                    throw error;
            }
            await next.WaitAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the watch.</summary>
    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await watching.ConfigureAwait(false);
    }

    private async Task KeepWatchingAsync()
    {
        using var untraced = Untraced.Begin();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await client.StreamAsync(WatchAsync, stop.Token);
                isLive = false;
            }
            catch (Exception error)
            {
                isLive = false;
                refusal = error is TrackerException { IsTransient: false } refused ? refused : null;
                Announce();
                if (!stop.IsCancellationRequested)
                {
                    await Task.Delay(retry.Failed(error), stop.Token)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        Announce();
    }

    private async Task WatchAsync(VersionTrackerClient tracker, CallOptions options)
    {
        // If a whole round got no answer, the trackers may only be slow. So the next try waits longer.
        unansweredTries++;
        bool isPatient = unansweredTries % (client.Trackers.RoundLength + 1) == 0;
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        silence.CancelAfter(isPatient ? LongestSilence : FirstSilence);

        using var call = tracker.Watch(options.WithCancellationToken(silence.Token));
        walk = null;
        long? repeatedAt = null;

        // If any type of the cluster has homes, the tracker ends watches that report finds and do not take those
        // records.
        RecordKind[] kinds = [RecordKind.ActorType, RecordKind.Homes, RecordKind.Service];
        await SendAsync(
            new()
            {
                Cluster = client.Cluster,
                ResumeAfter = position,
                RecordKinds = { kinds },
                AnswersFinds = true,
            }
        );

        await foreach (WatchResponse message in call.ResponseStream.ReadAllAsync())
        {
            silence.CancelAfter(LongestSilence);
            unansweredTries = 0;
            if (message.Progress?.Age is not null)
            {
                throw new RpcException(new Status(StatusCode.Unavailable, "the tracker is cut from its store"));
            }

            bool wasLive = isLive;
            Apply(message);
            isLive = walk is null;
            if (!isLive)
            {
                continue;
            }

            position = message.Position ?? position;
            retry.Succeeded();
            Announce();

            var reply = new WatchRequest { Acknowledged = position, Counts = { TakeDemand() } };
            if (!wasLive || message.Change is { AckWanted: true } || reply.Counts.Count > 0)
            {
                await SendAsync(reply);
            }

            // After a new stream or a walk, the tracker may not know the queries.
            if (!wasLive || repeatedAt is null || Stopwatch.GetElapsedTime(repeatedAt.Value) >= RepeatEvery)
            {
                repeatedAt = Stopwatch.GetTimestamp();
                foreach (DemandCount[] idle in client.Queries.Idle().Chunk(MostCountsInRequest))
                {
                    await SendAsync(new() { Counts = { idle } });
                }
            }
        }
        throw new RpcException(new Status(StatusCode.Unavailable, "the tracker ended the watch"));

        // If a write fails, the call is over, and the next read tells why.
        async Task SendAsync(WatchRequest request) =>
            await call.RequestStream.WriteAsync(request).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private DemandCount[] TakeDemand()
    {
        DemandCount[] counts = [.. demand?.Invoke() ?? []];
        if (repeatsDemand)
        {
            Array.ForEach(counts, client.Queries.Remember);
        }
        return Array.ConvertAll(counts, client.Queries.WithSilo);
    }

    /// <summary>Readers see the records of a walk only when it is over.</summary>
    private void Apply(WatchResponse message)
    {
        if (message.EventCase is Event.Progress or Event.None)
        {
            return;
        }

        if (message.EventCase == Event.Reset)
        {
            walk = ImmutableDictionary.CreateBuilder<(RecordKind, string), Record>();
        }

        var records = walk ?? snapshot?.Records.ToBuilder();
        if (records is null)
        {
            throw new InvalidDataException("The watch began without a walk");
        }

        foreach (Record put in PutsOf(message))
        {
            records[(put.Kind, put.Key)] = put;
        }
        foreach (RecordKey deleted in DeletesOf(message))
        {
            records.Remove((deleted.Kind, deleted.Key));
        }

        if (walk is null || message.EventCase == Event.WalkEnd)
        {
            walk = null;
            snapshot = new ClusterSnapshot(message.Position ?? position ?? new(), records.ToImmutable());
        }
    }

    private static IEnumerable<Record> PutsOf(WatchResponse message)
    {
        if (message.Record is { } record)
        {
            return [record];
        }
        return message.Change?.Puts ?? [];
    }

    private static IEnumerable<RecordKey> DeletesOf(WatchResponse message)
    {
        if (message.Removed is { } key)
        {
            return [key];
        }
        return message.Change?.Deletes ?? [];
    }

    private void Announce() =>
        Interlocked.Exchange(ref changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
