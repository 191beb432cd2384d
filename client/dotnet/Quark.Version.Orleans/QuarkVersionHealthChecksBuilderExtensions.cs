using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quark.Version.Orleans;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the silo's state to the health checks of its host.</summary>
public static class QuarkVersionHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a check that says whether the silo should get requests.
    /// Use it for readiness, never for liveness: a drained silo is unhealthy.
    /// </summary>
    /// <param name="checks">The health checks of a host that calls <c>UseQuarkVersions</c>.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status of a silo that should get no requests. Default: unhealthy.</param>
    /// <param name="tags">The tags of the check. Default: <c>ready</c>.</param>
    public static IHealthChecksBuilder AddQuarkVersions(
        this IHealthChecksBuilder checks,
        string name = "qvt",
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null
    ) => checks.AddCheck<SiloHealthCheck>(name, failureStatus, tags ?? ["ready"]);
}
