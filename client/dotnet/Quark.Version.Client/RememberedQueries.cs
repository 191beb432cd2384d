using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// The queries that a watch repeats while the process is idle, by the same rule as in libqvt. For each actor type, the
/// newest queries without labels never expire, nor do as many with labels. The further queries with labels stay for a
/// day. One thread at a time may use this class.
/// </summary>
internal sealed class RememberedQueries(TimeProvider time)
{
    /// <summary>The limit of further queries with labels, for all types together.</summary>
    public const int MostFurther = 8192;

    private const int MostNewest = 8;
    private const int MostTypes = 4096;
    private static readonly TimeSpan FurtherLifetime = TimeSpan.FromHours(24);

    // In each list, the query that was added last is first.
    private readonly Dictionary<string, (LinkedList<Query> Plain, LinkedList<Query> Labeled)> newestOfType = [];
    private readonly LinkedList<Query> further = [];
    private readonly Dictionary<DemandCount, LinkedListNode<Query>> nodesByKey = [];

    /// <summary>Keeps the count as the newest query of its type, in place of an earlier one of that query.</summary>
    public void Note(DemandCount count)
    {
        if (newestOfType.Count < MostTypes && !newestOfType.ContainsKey(count.ActorType))
        {
            newestOfType[count.ActorType] = ([], []);
        }
        if (!newestOfType.TryGetValue(count.ActorType, out var newest))
        {
            return;
        }

        var query = new Query(KeyOf(count), count, time.GetTimestamp());
        Forget(query);
        nodesByKey[query.Key] = (count.Labels.Count > 0 ? newest.Labeled : newest.Plain).AddFirst(query);
        KeepLimits(newest.Plain, newest.Labeled);
    }

    /// <summary>Forgets the queries that have expired, and returns the others.</summary>
    public IEnumerable<DemandCount> Unexpired()
    {
        Query[] expired = [.. further.Where(query => time.GetElapsedTime(query.FoundAt) > FurtherLifetime)];
        Array.ForEach(expired, Forget);

        IEnumerable<Query> newest = newestOfType.Values.SelectMany(lists => lists.Plain.Concat(lists.Labeled));
        return newest.Concat(further).Select(query => query.Count);
    }

    private void KeepLimits(LinkedList<Query> plain, LinkedList<Query> labeled)
    {
        if (plain.Count > MostNewest)
        {
            Forget(plain.Last!.Value);
        }

        if (labeled.Count > MostNewest)
        {
            LinkedListNode<Query> oldest = labeled.Last!;
            labeled.Remove(oldest);
            further.AddFirst(oldest);
        }
        if (further.Count > MostFurther)
        {
            Forget(further.Last!.Value);
        }
    }

    private void Forget(Query query)
    {
        if (nodesByKey.Remove(query.Key, out LinkedListNode<Query>? node))
        {
            node.List!.Remove(node);
        }
    }

    /// <summary>What the count asks for. The tracker ignores the order of labels, and repeated labels.</summary>
    private static DemandCount KeyOf(DemandCount count)
    {
        var key = new DemandCount
        {
            ActorType = count.ActorType,
            Version = count.Version,
            Range = count.Range,
            Mode = count.Mode,
            Labels = { count.Labels.Distinct().Order(StringComparer.Ordinal) },
        };

        if (count.HasContractFingerprint)
        {
            key.ContractFingerprint = count.ContractFingerprint;
        }
        if (count.HasNoOlder)
        {
            key.NoOlder = count.NoOlder;
        }
        return key;
    }

    private sealed record Query(DemandCount Key, DemandCount Count, long FoundAt);
}
