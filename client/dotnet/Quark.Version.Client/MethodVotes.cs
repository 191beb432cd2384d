using System.Collections;
using System.Text;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>The method of a call, and the slot of its actor.</summary>
internal sealed record NamedCall(string Method, int Slot);

/// <summary>
/// Counts a silo's calls by method, and keeps each slot's first answer as its vote. The limits are for all types together.
/// The rules are those of client/lib/core/method_counts.c. Lock the object to call its methods.
/// </summary>
internal sealed class MethodVotes
{
    private const int Places = 64;
    private const int MostVotes = 128;
    private const int MostNameBytes = 120;

    private readonly List<Method> methods = [];
    private uint misses;

    public void Note(string actorType, NamedCall call, double milliseconds, int bucket, bool failed)
    {
        if ((Find(actorType, call.Method) ?? TakePlace(actorType, call.Method)) is not { Report: var report } method)
        {
            return;
        }
        method.Weight++;
        report.Calls++;
        report.Failed += failed ? 1u : 0;
        while (report.LatencyBuckets.Count <= bucket)
        {
            report.LatencyBuckets.Add(0);
        }
        report.LatencyBuckets[bucket]++;
        if (report.Votes.Count < MostVotes && !method.HasVoted[call.Slot])
        {
            method.HasVoted[call.Slot] = true;
            uint timeMs = (uint)Math.Clamp(Math.Ceiling(milliseconds), 1, uint.MaxValue);
            report.Votes.Add(new Vote { Slot = (uint)call.Slot, Kind = failed ? VoteKind.Failed : VoteKind.Good, TimeMs = timeMs });
        }
    }

    /// <summary>Moves the methods of the report's type into the report, and frees their places.</summary>
    public void MoveTo(CallCount report)
    {
        report.Methods.Add(methods.Where(method => method.ActorType == report.ActorType).Select(method => method.Report));
        methods.RemoveAll(method => method.ActorType == report.ActorType);
    }

    private Method? Find(string actorType, string name)
    {
        foreach (Method method in methods)
        {
            if (method.Report.Endpoint == name && method.ActorType == actorType)
            {
                return method;
            }
        }
        return null;
    }

    // If all places are in use, their methods lose weight in turn. A method whose weight reaches 0 loses its place.
    private Method? TakePlace(string actorType, string name)
    {
        if (Encoding.UTF8.GetByteCount(name) is 0 or > MostNameBytes || name.Any(letter => char.IsControl(letter) || letter is '\u2028' or '\u2029'))
        {
            return null;
        }
        if (methods.Count < Places)
        {
            methods.Add(new Method(actorType, name));
            return methods[^1];
        }
        int place = (int)(misses++ % Places);
        return --methods[place].Weight > 0 ? null : methods[place] = new Method(actorType, name);
    }

    private sealed class Method(string actorType, string name)
    {
        public string ActorType => actorType;

        public EndpointCalls Report { get; } = new() { Endpoint = name };

        public BitArray HasVoted { get; } = new(RolloutSlots.Slots);

        public long Weight { get; set; }
    }
}
