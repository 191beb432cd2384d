using System.Text;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>The method of a call, and the slot of its actor.</summary>
internal sealed record NamedCall(string Method, int Slot);

/// <summary>How a call ended, and how long it took.</summary>
internal readonly record struct Answer(bool Failed, CallTiming Timing, double Milliseconds, int? Bucket);

/// <summary>
/// Counts a silo's calls by method, and keeps each slot's first answer as its vote. The limits are for all types
/// together. The rules are those of client/lib/core/method_counts.c. Lock the object to call its methods.
/// </summary>
internal sealed class MethodVotes
{
    private const int Places = 64;
    private const int MostVotes = 128;
    private const int MostNameBytes = 120;

    private readonly List<Method> methods = [];
    private uint misses;

    public void Note(string actorType, NamedCall call, Answer answer)
    {
        Method? method = Find(actorType, call.Method) ?? TakePlace(actorType, call.Method);
        if (method is not null)
        {
            method.Weight++;
            method.Count(answer);
            method.Vote(call.Slot, answer);
        }
    }

    /// <summary>Moves the methods of the report's type into the report, and frees their places.</summary>
    public void MoveTo(CallCount report)
    {
        report.Methods.Add(
            methods.Where(method => method.ActorType == report.ActorType).Select(method => method.Report)
        );
        methods.RemoveAll(method => method.ActorType == report.ActorType);
    }

    private static bool IsValid(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= MostNameBytes
        && !name.Any(letter => char.IsControl(letter) || letter is '\u2028' or '\u2029');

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
        if (!IsValid(name))
        {
            return null;
        }

        if (methods.Count < Places)
        {
            methods.Add(new Method(actorType, name));
            return methods[^1];
        }

        int place = (int)(misses++ % Places);
        methods[place].Weight--;
        if (methods[place].Weight > 0)
        {
            return null;
        }

        methods[place] = new Method(actorType, name);
        return methods[place];
    }

    private sealed class Method(string actorType, string name)
    {
        private readonly Dictionary<int, Vote> votesBySlot = [];

        public string ActorType => actorType;

        public EndpointCalls Report { get; } = new() { Endpoint = name };

        public long Weight { get; set; }

        public void Count(Answer answer)
        {
            Report.Calls++;
            Report.Failed += answer.Failed ? 1u : 0;
            if (answer.Bucket is not { } bucket)
            {
                return;
            }

            while (Report.LatencyBuckets.Count <= bucket)
            {
                Report.LatencyBuckets.Add(0);
            }
            Report.LatencyBuckets[bucket]++;
        }

        /// <summary>
        /// The slot's first answer decides the kind of its vote.
        /// A later answer of that kind adds a time that the vote still lacks.
        /// </summary>
        public void Vote(int slot, Answer answer)
        {
            VoteKind kind = answer.Failed ? VoteKind.Failed : VoteKind.Good;
            if (!votesBySlot.TryGetValue(slot, out Vote? vote) && Report.Votes.Count < MostVotes)
            {
                votesBySlot[slot] = vote = new Vote { Slot = (uint)slot, Kind = kind };
                Report.Votes.Add(vote);
            }

            if (vote?.Kind != kind)
            {
                return;
            }

            uint timeMs = (uint)Math.Clamp(Math.Ceiling(answer.Milliseconds), 1, uint.MaxValue);
            if (answer.Timing == CallTiming.Usual && vote.TimeMs == 0)
            {
                vote.TimeMs = timeMs;
            }
            else if (answer.Timing == CallTiming.FirstAnswer && vote.FirstTimeMs == 0)
            {
                vote.FirstTimeMs = timeMs;
            }
        }
    }
}
