using System.Collections.Concurrent;
using System.Diagnostics;
using System.Numerics;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// Counts the calls that a silo serves for one actor type. The tracker compares versions by these counts.
/// </summary>
/// <remarks>All threads may share a counter.</remarks>
public sealed class CallCounter
{
    private const int Buckets = 24;
    private const int NoBucket = Buckets;

    private readonly SiloLease lease;
    private readonly string actorType;
    private readonly RecentActors actors = new();

    // A call changes one number only, so that the totals of a report always agree with its buckets.
    private readonly ulong[] goodCalls = new ulong[Buckets + 1];
    private readonly ulong[] failedCalls = new ulong[Buckets + 1];

    // When each running call began, by its number. Whoever removes an entry counts the call.
    private readonly ConcurrentDictionary<long, (long Began, NamedCall? Named)> running = new();
    private long lastNumber;

    internal CallCounter(SiloLease lease, string actorType) => (this.lease, this.actorType) = (lease, actorType);

    /// <summary>
    /// Begins a call to an actor.
    /// If the call still runs after <see cref="SiloLease.HangTime"/>, it counts as failed, and its end does not count.
    /// </summary>
    /// <example><c>using RunningCall call = counter.Begin(id); Serve(id); call.End(failed: false);</c></example>
    /// <param name="actorId">The counter uses its hash code to estimate how many actors are called.</param>
    public RunningCall Begin<TId>(TId actorId)
        where TId : notnull => Begin(actorId, method: null);

    /// <summary>
    /// Begins a call, and names its method. The rollout of a service then judges each method by itself.
    /// </summary>
    /// <param name="actorId">Its <c>ToString</c> must give the actor's id, and the same text on every silo.</param>
    /// <param name="method">
    /// 1 to 120 bytes of printable UTF-8. With any other text, the call counts without a name.
    /// </param>
    public RunningCall Begin<TId>(TId actorId, string? method)
        where TId : notnull => Begin(actorId, method, followsShare: true);

    /// <summary>
    /// The same, for an actor that may stay on its build when a rollout gives its slot to another.
    /// All actors that do not follow the share count as one, so that no step waits for their calls at the new build.
    /// </summary>
    public RunningCall Begin<TId>(TId actorId, string? method, bool followsShare)
        where TId : notnull
    {
        NamedCall? named = null;
        if (method is not null && lease.WantsVotes)
        {
            named = new(method, RolloutSlots.Slot(actorType, actorId.ToString() ?? ""));
        }

        actors.Note(followsShare ? HashCode.Combine(actorId) : 0, Environment.TickCount64);
        long number = Interlocked.Increment(ref lastNumber);
        running[number] = (Stopwatch.GetTimestamp(), named);
        return new RunningCall(this, number);
    }

    /// <summary>
    /// Counts a call that has ended. It takes no lock.
    /// Prefer <see cref="Begin{TId}(TId)"/>, which also reports hangs and actors.
    /// </summary>
    public void Count(TimeSpan took, bool failed) => Count(took, failed, named: null, CallTiming.Usual);

    /// <summary>
    /// Counts an activation or a save that failed outside a call. The tracker takes it for a failed call.
    /// </summary>
    public void CountFailure() => Count(TimeSpan.Zero, failed: true);

    internal void End(long number, bool failed, CallTiming timing)
    {
        if (running.TryRemove(number, out var call))
        {
            TimeSpan took = Stopwatch.GetElapsedTime(call.Began);
            Count(took, failed || took >= lease.HangTime, call.Named, timing);
        }
    }

    internal void Discard(long number) => running.TryRemove(number, out _);

    /// <summary>Returns the calls since the last report, and begins to count anew. Null if there were none.</summary>
    /// <remarks>
    /// Lock <see cref="SiloLease.Methods"/>, so that a named call is in the sums and in the methods of the same report.
    /// </remarks>
    internal CallCount? TakeReport(string version)
    {
        foreach (var hanging in running.Where(call => Stopwatch.GetElapsedTime(call.Value.Began) >= lease.HangTime))
        {
            End(hanging.Key, failed: true, CallTiming.Usual);
        }

        var report = new CallCount { ActorType = actorType, Version = version };
        for (int i = 0; i <= NoBucket; i++)
        {
            ulong ok = Interlocked.Exchange(ref goodCalls[i], 0);
            ulong failed = Interlocked.Exchange(ref failedCalls[i], 0);
            report.Ok += ok;
            report.Failed += failed;
            if (i != NoBucket)
            {
                report.LatencyBuckets.Add(ok + failed);
            }
        }

        if (report.Ok + report.Failed == 0)
        {
            return null;
        }

        report.Actors = actors.Estimate(Environment.TickCount64);
        lease.Methods.MoveTo(report);
        return report;
    }

    private static int BucketOf(double milliseconds) =>
        Math.Min(64 - BitOperations.LeadingZeroCount((ulong)milliseconds), Buckets - 1);

    private void Count(TimeSpan took, bool failed, NamedCall? named, CallTiming timing)
    {
        // A first answer needs a vote to carry its time.
        if (failed || (timing == CallTiming.FirstAnswer && named is null))
        {
            timing = CallTiming.Usual;
        }

        // The tracker keeps one latency for each good call.
        // Where first answers have none, those of failed calls would take their place.
        bool hasBucket = timing == CallTiming.Usual && !(failed && named is not null);
        double milliseconds = Math.Max(took.TotalMilliseconds, lease.FastEnough.TotalMilliseconds);
        int? bucket = hasBucket ? BucketOf(milliseconds) : null;

        ulong[] calls = failed ? failedCalls : goodCalls;
        ref ulong count = ref calls[bucket ?? NoBucket];
        if (named is null)
        {
            Interlocked.Increment(ref count);
            return;
        }

        lock (lease.Methods)
        {
            Interlocked.Increment(ref count);
            lease.Methods.Note(actorType, named, new Answer(failed, timing, milliseconds, bucket));
        }
    }
}
