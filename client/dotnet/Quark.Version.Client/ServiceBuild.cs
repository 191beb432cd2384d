using System.IO.Hashing;
using System.Text;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// What a service says of one of its builds. The rules are those of common/rules/placement.c and build_key.c.
/// </summary>
public sealed class ServiceBuild
{
    private static readonly Comparer<byte[]> ByteOrder = Comparer<byte[]>.Create(
        (a, b) => a.AsSpan().SequenceCompareTo(b)
    );

    // The build's index among those of the service. A build that the service does not list comes after all others.
    private readonly int trust;

    internal ServiceBuild(Service service, ulong key)
    {
        Service = service;
        trust = service.Builds.TakeWhile(build => build.Key != key).Count();
        Record = service.Builds.ElementAtOrDefault(trust) ?? new Build { Key = key, Standing = Standing.Untried };
    }

    /// <summary>The record of the service.</summary>
    public Service Service { get; }

    /// <summary>The build's id, standing and slots.</summary>
    public Build Record { get; }

    /// <summary>Whether this is the service's most trusted build.</summary>
    public bool IsCurrent => trust == 0 && Service.Builds.Count > 0;

    /// <summary>Whether this is the target of the service's open rollout.</summary>
    public bool IsTarget => Service.Rollout > 0 && Service.Target == Record.Key;

    /// <summary>
    /// The <see cref="Build.Key"/> of a silo's build. Its versions must be written as the tracker's answers have them.
    /// </summary>
    public static ulong KeyOf(SiloInfo silo)
    {
        IEnumerable<string> types = silo.ActorTypeVersions.Keys.OrderBy(Encoding.UTF8.GetBytes, ByteOrder);
        IEnumerable<string> texts = types;
        if (silo.Service.Length > 0)
        {
            var typesWithVersions = types.SelectMany(type => new[] { type, silo.ActorTypeVersions[type].Version });
            texts = [silo.Service, silo.BuildId, .. typesWithVersions];
        }

        return texts.Aggregate(0ul, (key, text) =>
            XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(text), unchecked((long)key))
        );
    }

    /// <summary>Whether the service gives the slot to this build. Without a slot, any slot will do.</summary>
    public bool Has(int? slot)
    {
        if (slot is null)
        {
            return Record.Slots > 0;
        }

        uint rank = RolloutSlots.Rank(Service.SlotOrder, slot.Value);
        return unchecked(rank - Record.FirstRank) < Record.Slots;
    }

    /// <summary>
    /// Whether both builds are of one service, and this one is better for the slot: it has the slot, or neither has and
    /// it is more trusted.
    /// </summary>
    public bool IsBetterThan(ServiceBuild other, int? slot) =>
        Service.Name == other.Service.Name && !other.Has(slot) && (Has(slot) || trust < other.trust);
}
