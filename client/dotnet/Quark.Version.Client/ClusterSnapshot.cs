using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>A cluster's records at one position. A snapshot never changes. All threads share its messages, so do not change them.</summary>
public sealed class ClusterSnapshot
{
    private readonly ConcurrentDictionary<string, ActorTypeView> views = new();

    internal ClusterSnapshot(Position position, ImmutableDictionary<(RecordKind, string), Record> records)
    {
        Position = position;
        Records = records;
    }

    /// <summary>The position that the snapshot shows.</summary>
    public Position Position { get; }

    /// <summary>Every silo on record, the dead ones too.</summary>
    public IEnumerable<SiloInfo> Silos => Records.Values.Select(record => record.Silo).OfType<SiloInfo>();

    internal ImmutableDictionary<(RecordKind, string), Record> Records { get; }

    /// <summary>The silo with this id, or null.</summary>
    public SiloInfo? Silo(string siloId) => Get(RecordKind.Silo, siloId)?.Silo;

    /// <summary>The silos and the rollout of an actor type. An unknown type has no silos.</summary>
    public ActorTypeView ActorType(string name) => views.GetOrAdd(name, static (name, self) => self.MakeView(name), this);

    private ActorTypeView MakeView(string name) => new(
        Get(RecordKind.ActorType, name)?.ActorType ?? new ActorTypeState { ActorType = name },
        SelectorOf(name) ?? SelectorOf("") ?? Selector.All,
        Silos);

    private Selector? SelectorOf(string policy) =>
        Get(RecordKind.Policy, policy)?.Policy.Selector is { } selector and not Selector.Unspecified ? selector : null;

    private Record? Get(RecordKind kind, string key) => Records.GetValueOrDefault((kind, key));
}
