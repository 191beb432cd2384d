using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.GrainDirectory;

namespace Quark.Version.Orleans;

/// <summary>
/// Orleans' cache of grain addresses, without those on silos that drain or shut down. Orleans itself uses an address
/// until its silo is dead. Calls would then activate grains on a drained silo again, and the last calls that pass
/// through a stopping silo would fail. It also keeps no addresses on a version that was rolled back, or a grain that
/// was rescued from there would come back. While this silo shares the calls of stateless workers with a newer build,
/// the cache gives each call the address of its share.
/// </summary>
internal sealed class AddressCache(
    IServiceProvider services,
    SiloChoice choice,
    StatelessWorkers workers,
    IOptions<GrainDirectoryOptions> options
) : IGrainDirectoryCache, IAsyncDisposable
{
    private readonly IGrainDirectoryCache inner = GrainDirectoryCacheFactory.CreateGrainDirectoryCache(
        services,
        new() { CacheSize = options.Value.CacheSize, MaximumCacheTTL = options.Value.MaximumCacheTTL }
    );

    private readonly Lazy<IClusterMembershipService> membership = new(
        services.GetRequiredService<IClusterMembershipService>
    );

    public IEnumerable<(GrainAddress ActivationAddress, int Version)> KeyValues => inner.KeyValues;

    public bool LookUp(GrainId key, [NotNullWhen(true)] out GrainAddress? result, out int version)
    {
        if (workers.ChooseByShare(key) is { } chosen)
        {
            result = new GrainAddress { GrainId = key, SiloAddress = chosen };
            version = 0;
            return true;
        }

        if (inner.LookUp(key, out result, out version) && result.SiloAddress is { } silo && MustAvoid(key.Type, silo))
        {
            inner.Remove(result);
            result = null;
        }
        return result is not null;
    }

    public void AddOrUpdate(GrainAddress value, int version) => inner.AddOrUpdate(value, version);

    public bool Remove(GrainId key) => inner.Remove(key);

    public bool Remove(GrainAddress key) => inner.Remove(key);

    public void Clear() => inner.Clear();

    public ValueTask DisposeAsync() => (inner as IAsyncDisposable)?.DisposeAsync() ?? default;

    private bool MustAvoid(GrainType type, SiloAddress silo) =>
        choice.Drains(silo) || ShutsDown(silo) || choice.IsRolledBack(type, silo);

    private bool ShutsDown(SiloAddress silo) =>
        membership.Value.CurrentSnapshot.Members.TryGetValue(silo, out ClusterMember? member)
        && member.Status.IsTerminating();
}
