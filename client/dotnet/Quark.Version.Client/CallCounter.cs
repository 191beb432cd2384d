using System.Collections.Concurrent;
using System.Diagnostics;
using System.Numerics;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>Counts the calls that a silo serves for one actor type. The tracker compares versions by these counts.</summary>
/// <remarks>All threads may share a counter.</remarks>
public sealed class CallCounter
{
    private const int Buckets = 24;

    private readonly SiloLease lease;
    private readonly RecentActors actors = new();

    // A call changes one number only, so that the totals of a report always agree with its buckets.
    private readonly ulong[] counts = new ulong[2 * Buckets];

    // When each running call began, by its number. Whoever removes an entry counts the call.
    private readonly ConcurrentDictionary<long, long> running = new();
    private long lastNumber;

    internal CallCounter(SiloLease lease) => this.lease = lease;

    /// <summary>
    /// Begins a call to an actor. If the call still runs after <see cref="SiloLease.HangTime"/>, it counts as failed, and its end
    /// does not count.
    /// </summary>
    /// <example><c>using RunningCall call = counter.Begin(id); Serve(id); call.End(failed: false);</c></example>
    /// <param name="actorId">The counter uses its hash code to estimate how many actors are called.</param>
    public RunningCall Begin<TId>(TId actorId) where TId : notnull
    {
        actors.Note(HashCode.Combine(actorId), Environment.TickCount64);
        long number = Interlocked.Increment(ref lastNumber);
        running[number] = Stopwatch.GetTimestamp();
        return new RunningCall(this, number);
    }

    /// <summary>Counts a call that has ended. It takes no lock. Prefer <see cref="Begin"/>, which also reports hangs and actors.</summary>
    public void Count(TimeSpan took, bool failed)
    {
        double milliseconds = Math.Max(took.TotalMilliseconds, lease.FastEnough.TotalMilliseconds);
        int bucket = 64 - BitOperations.LeadingZeroCount((ulong)milliseconds);
        Interlocked.Increment(ref counts[Math.Min(bucket, Buckets - 1) + (failed ? Buckets : 0)]);
    }

    /// <summary>Counts an activation or a save that failed outside a call. The tracker takes it for a failed call.</summary>
    public void CountFailure() => Count(TimeSpan.Zero, failed: true);

    internal void End(long number, bool failed)
    {
        if (running.TryRemove(number, out long began))
        {
            TimeSpan took = Stopwatch.GetElapsedTime(began);
            Count(took, failed || took >= lease.HangTime);
        }
    }

    /// <summary>Returns the calls since the last report, and begins to count anew. Null if there were none.</summary>
    internal CallCount? TakeReport(string actorType, string version)
    {
        foreach (var hanging in running.Where(call => Stopwatch.GetElapsedTime(call.Value) >= lease.HangTime))
        {
            End(hanging.Key, failed: true);
        }
        var report = new CallCount { ActorType = actorType, Version = version };
        for (int i = 0; i < Buckets; i++)
        {
            ulong ok = Interlocked.Exchange(ref counts[i], 0);
            ulong failed = Interlocked.Exchange(ref counts[Buckets + i], 0);
            report.Ok += ok;
            report.Failed += failed;
            report.LatencyBuckets.Add(ok + failed);
        }
        if (report.Ok + report.Failed == 0)
        {
            return null;
        }
        report.Actors = actors.Estimate(Environment.TickCount64);
        return report;
    }
}
