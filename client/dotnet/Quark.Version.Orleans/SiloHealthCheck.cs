using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quark.Version.Orleans;

/// <summary>
/// A missing tracker only degrades the silo.
/// Otherwise an outage of the tracker would take all silos out of their load balancer.
/// </summary>
internal sealed class SiloHealthCheck(IQuarkSilo silo) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        var (state, isConnected) = (silo.State, silo.IsConnected);
        HealthStatus status = state switch
        {
            SiloState.Disabled => HealthStatus.Healthy,
            SiloState.Serving when isConnected => HealthStatus.Healthy,
            SiloState.Serving or SiloState.Cordoned => HealthStatus.Degraded,
            _ => context.Registration.FailureStatus,
        };

        bool lacksTracker = !isConnected && state != SiloState.Disabled;
        string description = lacksTracker ? $"{state}, not connected to a tracker" : $"{state}";
        return Task.FromResult(new HealthCheckResult(status, description));
    }
}
