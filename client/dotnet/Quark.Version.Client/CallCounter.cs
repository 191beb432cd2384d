using System.Numerics;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>Counts the calls that a silo served for one actor type. The tracker compares versions by these counts.</summary>
public sealed class CallCounter
{
    private const int Buckets = 24;

    // A call changes one number only, so that the totals of a report always agree with its buckets.
    private readonly ulong[] counts = new ulong[2 * Buckets];
    private ulong[] reported = new ulong[2 * Buckets];
    private ulong[] confirmed = new ulong[2 * Buckets];

    internal CallCounter()
    {
    }

    /// <summary>Counts one call. Any thread may do so; it takes no lock.</summary>
    public void Count(TimeSpan took, bool failed)
    {
        int bucket = 64 - BitOperations.LeadingZeroCount((ulong)Math.Max(0, took.TotalMilliseconds));
        Interlocked.Increment(ref counts[Math.Min(bucket, Buckets - 1) + (failed ? Buckets : 0)]);
    }

    /// <summary>The calls since the last report that the tracker confirmed.</summary>
    internal CallCount Report(string actorType, string version)
    {
        reported = [.. Enumerable.Range(0, counts.Length).Select(i => Interlocked.Read(ref counts[i]))];
        var report = new CallCount { ActorType = actorType, Version = version };
        for (int i = 0; i < Buckets; i++)
        {
            ulong ok = reported[i] - confirmed[i];
            ulong failed = reported[Buckets + i] - confirmed[Buckets + i];
            report.Ok += ok;
            report.Failed += failed;
            report.LatencyBuckets.Add(ok + failed);
        }
        return report;
    }

    internal void Confirm() => confirmed = reported;
}
