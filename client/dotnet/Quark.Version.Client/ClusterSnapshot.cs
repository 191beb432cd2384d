using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// A cluster's records at one position. A snapshot never changes.
/// All threads share its messages, so do not change them.
/// </summary>
public sealed class ClusterSnapshot
{
    // The record of a silo outlasts many snapshots, and may have a thousand types.
    private static readonly ConditionalWeakTable<SiloInfo, StrongBox<ulong>> BuildKeys = [];

    private readonly ConcurrentDictionary<string, ActorTypeView> views = new();
    private readonly ConcurrentDictionary<(string Service, ulong Key), ServiceBuild?> builds = new();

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
    public ActorTypeView ActorType(string name) =>
        views.GetOrAdd(name, static (name, self) => self.MakeView(name), this);

    /// <summary>The service with this name, or null.</summary>
    public Service? Service(string name) => Get(RecordKind.Service, name)?.Service;

    /// <summary>
    /// The build of a silo. Null if the silo belongs to no service. Silos of one build get the same object.
    /// </summary>
    public ServiceBuild? BuildOf(SiloInfo silo)
    {
        ulong key = BuildKeys.GetValue(silo, static silo => new(ServiceBuild.KeyOf(silo))).Value;
        return builds.GetOrAdd(
            (silo.Service, key),
            static (build, self) => self.MakeBuild(build.Service, build.Key),
            this
        );
    }

    private ServiceBuild? MakeBuild(string name, ulong key)
    {
        Service? service = name.Length > 0 ? Service(name) : ServiceOfUnnamedBuild(key);
        return service is null ? null : new ServiceBuild(service, key);
    }

    // A service may list the silos that ran before it had its name as one of its builds.
    private Service? ServiceOfUnnamedBuild(ulong key) =>
        Records
            .Values.Select(record => record.Service)
            .Where(service => service?.Builds.Any(build => build.Unnamed && build.Key == key) == true)
            .MinBy(service => service.Name, StringComparer.Ordinal);

    private ActorTypeView MakeView(string name)
    {
        Selector selector = SelectorOf(name) ?? SelectorOf("") ?? Selector.All;
        return new(name, Get(RecordKind.ActorType, name)?.ActorType, selector, this);
    }

    private Selector? SelectorOf(string policy)
    {
        Selector? selector = Get(RecordKind.Policy, policy)?.Policy.Selector;
        return selector == Selector.Unspecified ? null : selector;
    }

    private Record? Get(RecordKind kind, string key) => Records.GetValueOrDefault((kind, key));
}
