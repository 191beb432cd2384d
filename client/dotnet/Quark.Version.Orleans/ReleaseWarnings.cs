using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace Quark.Version.Orleans;

/// <summary>
/// Logs what is likely to spoil a release: a version that does not tell builds apart, an interface version that rises,
/// and grains that the early steps cannot judge.
/// </summary>
internal sealed class ReleaseWarnings(
    GrainClasses classes,
    SiloCode code,
    TrackerLink link,
    FragileGrains fragile,
    IClusterManifestProvider manifests,
    IOptions<QuarkVersionOptions> options,
    ILogger<ReleaseWarnings> logger
) : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly CancellationTokenSource stop = new();
    private readonly HashSet<(ulong Rollout, GrainInterfaceType Interface)> warned = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<ReleaseWarnings>(ServiceLifecycleStage.Active, StartAsync, _ => stop.CancelAsync());

    private Task StartAsync(CancellationToken cancel)
    {
        if (options.Value.Version is null && code.Build.Service.Length == 0)
        {
            WarnOfVersions(options.Value.VersionSource);
        }

        NameTypesThatWait();
        WatchAsync().Ignore();
        return Task.CompletedTask;
    }

    private void WarnOfVersions(VersionSource source)
    {
        var assemblies = classes.All.Select(grainClass => (grainClass.Type.Assembly, grainClass.Version)).Distinct();
        foreach (var (assembly, version) in assemblies)
        {
            if (source.Read(assembly) is null)
            {
                logger.LogWarning(
                    "{Assembly} has no {Source} version such as 2.1.0, "
                        + "so its grains have its assembly version {Version}",
                    assembly.GetName().Name,
                    source,
                    version
                );
            }
            else if (
                source == VersionSource.Assembly
                && VersionSource.Informational.Read(assembly) is { } built
                && built.CompareTo(version) > 0
            )
            {
                logger.LogWarning(
                    "The grains of {Assembly} have the version {Version}, but its informational version is {Built}. "
                        + "The tracker cannot tell builds with one version apart. "
                        + "To use the informational version, set the option VersionSource",
                    assembly.GetName().Name,
                    version,
                    built
                );
            }
        }
    }

    // The old silos decide which grains move, so their operator must read this before the rollout.
    private void NameTypesThatWait()
    {
        IEnumerable<GrainClass> waiting = classes.All.Where(grainClass =>
            grainClass is { LivesInFields: true, IsWorker: false } && fragile.WaitForLastStep(grainClass)
        );
        string[] types = [.. waiting.Select(grainClass => grainClass.ActorType).Order(StringComparer.Ordinal)];

        if (types.Length > 0)
        {
            logger.LogInformation(
                "Grains of {Types} have fields but no stored state, so a rollout moves them only in its last step. "
                    + "If a type loads its fields from a database, set RolloutMovesByType to All for it",
                string.Join(", ", types)
            );
        }
    }

    // The rollout and the manifests of the other silos may come in any order.
    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        (ClusterSnapshot?, ClusterManifest?) seen = default;
        while (await timer.WaitForNextTickAsync(stop.Token).ConfigureAwait(false))
        {
            if ((link.Snapshot, manifests.Current) is ({ } snapshot, { } cluster) && seen != (snapshot, cluster))
            {
                seen = (snapshot, cluster);
                WarnOfInterfaces(cluster);
            }
        }
    }

    private void WarnOfInterfaces(ClusterManifest cluster)
    {
        foreach (GrainClass grainClass in classes.All)
        {
            foreach (var (name, version) in grainClass.Interfaces)
            {
                if (!link.IsTarget(grainClass))
                {
                    continue;
                }

                ulong rollout = link.RolloutOf(grainClass);
                ushort? oldest = cluster.Silos.Values.Min(silo => InterfaceVersions.VersionIn(silo, name));
                bool isRaised = rollout > 0 && oldest < version;
                if (isRaised && warned.Add((rollout, name)))
                {
                    logger.LogWarning(
                        "Rollout {Rollout} raises the interface {Interface} from version {Old} to {New}. "
                            + "Calls of a new method fail on grains of the old version. "
                            + "First release the method, and then its callers",
                        rollout,
                        name,
                        oldest,
                        version
                    );
                }
            }
        }
    }
}
