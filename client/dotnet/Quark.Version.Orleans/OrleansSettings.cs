using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using static Orleans.Configuration.GrainDirectoryOptions;

namespace Quark.Version.Orleans;

/// <summary>
/// The options of Orleans and of the host that the package changes. docs/reference/orleans.md lists them.
/// </summary>
internal sealed class OrleansSettings(IOptions<QuarkVersionOptions> quarkOptions)
    : IPostConfigureOptions<SiloMessagingOptions>,
        IPostConfigureOptions<GrainDirectoryOptions>,
        IPostConfigureOptions<HostOptions>
{
    // A call follows its grain: from an old address to the grain, and on with each move. Orleans allows two such hops.
    private const int LeastForwardCount = 6;
    private readonly QuarkVersionOptions own = quarkOptions.Value;

    public void PostConfigure(string? name, SiloMessagingOptions options) =>
        options.MaxForwardCount = Math.Max(options.MaxForwardCount, LeastForwardCount);

    public void PostConfigure(string? name, GrainDirectoryOptions options)
    {
        if (options.CachingStrategy != CachingStrategyType.None)
        {
            options.CachingStrategy = CachingStrategyType.Custom; // AddressCache
        }
    }

    public void PostConfigure(string? name, HostOptions options)
    {
        if (options.ShutdownTimeout != Timeout.InfiniteTimeSpan)
        {
            options.ShutdownTimeout += own.DrainTime + own.StopGrace;
        }
    }
}
