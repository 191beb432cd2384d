using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quark.Version.Orleans;

/// <summary>The silos that take this silo's grains and calls when it stops.</summary>
internal sealed class OtherSilos(
    IClusterMembershipService membership,
    ILocalSiloDetails local,
    IOptions<QuarkVersionOptions> options,
    IOptions<SiloMessagingOptions> messaging
)
{
    /// <summary>This is the last silo, so it has nowhere to send grains or calls.</summary>
    public bool AreAllDead =>
        membership.CurrentSnapshot.Members.Values.All(silo =>
            silo.Status == SiloStatus.Dead || silo.SiloAddress.Equals(local.SiloAddress)
        );

    /// <summary>
    /// Orleans has told silos and clients that this silo shuts down, and has waited a while.
    /// This waits for the rest of <c>StopGrace</c>.
    /// </summary>
    public async Task PassCallsOnAsync(CancellationToken cancel)
    {
        TimeSpan rest = options.Value.StopGrace - messaging.Value.WaitForMessageToBeQueuedForOutboundTime;
        if (rest > TimeSpan.Zero && !AreAllDead)
        {
            await Task.Delay(rest, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
