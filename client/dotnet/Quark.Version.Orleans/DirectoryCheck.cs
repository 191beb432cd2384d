using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// Warns if another silo uses another grain directory.
/// Both silos would then activate the same grains, and Orleans does not notice.
///
/// For each other silo, this one writes an entry for a grain that does not exist, asks the other silo to look it up,
/// and deletes it. The other silo needs no package for this.
/// Orleans' default directory has no public interface, so a silo that uses it checks nothing.
/// </summary>
internal sealed class DirectoryCheck(
    IServiceProvider services,
    GrainClasses classes,
    SiloNotes notes,
    IClusterMembershipService membership,
    IClusterManifestProvider manifests,
    IGrainFactory grains,
    ILocalSiloDetails local,
    ILogger<DirectoryCheck> logger
) : ILifecycleParticipant<ISiloLifecycle>
{
    // One look-up may fail while silos join or leave.
    private const int Tries = 3;

    private readonly CancellationTokenSource stop = new();
    private readonly Dictionary<SiloAddress, int> triesLeft = [];
    private readonly HashSet<SiloAddress> differing = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<DirectoryCheck>(ServiceLifecycleStage.Last, StartAsync, _ => stop.CancelAsync());

    private static string DirectoryName(GrainProperties grain) =>
        grain.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.GrainDirectory)
        ?? GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY;

    private Task StartAsync(CancellationToken cancel)
    {
        if (services.GetKeyedService<IGrainDirectory>(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY) is null)
        {
            logger.LogWarning(
                "When a silo stops, Orleans' default grain directory also deactivates grains on other silos. "
                    + "Another directory, such as UseRedisGrainDirectoryAsDefault, keeps their memory. "
                    + "To change the directory, stop all silos first, or grains run twice"
            );
        }

        Task.Run(WatchAsync, CancellationToken.None).Ignore();
        return Task.CompletedTask;
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(stop.Token))
        {
            foreach (var (silo, manifest) in manifests.Current.Silos)
            {
                int left = triesLeft.GetValueOrDefault(silo, Tries);
                if (!silo.Equals(local.SiloAddress) && IsActive(silo) && left > 0)
                {
                    await CheckAsync(silo, manifest, left);
                }
            }

            triesLeft.Keys.Where(silo => !IsActive(silo)).ToList().ForEach(gone => triesLeft.Remove(gone));
            differing.RemoveWhere(silo => !IsActive(silo));
            notes.OtherDirectory = differing.FirstOrDefault();
        }
    }

    private bool IsActive(SiloAddress silo) => membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active;

    private async Task CheckAsync(SiloAddress silo, GrainManifest manifest, int left)
    {
        triesLeft[silo] = left - 1;
        try
        {
            if (await SharesDirectoriesAsync(silo, manifest))
            {
                triesLeft[silo] = 0;
            }
            else if (left == 1)
            {
                differing.Add(silo);
                logger.LogWarning(
                    "The silo {Silo} uses another grain directory than this one, "
                        + "so grains can run twice and their writes can fail. Stop the new silos. "
                        + "To change the directory, stop all silos before you start the first new one",
                    silo
                );
            }
        }
        catch (Exception error)
        {
            if (left == 1 && IsActive(silo) && !stop.IsCancellationRequested)
            {
                logger.LogWarning(
                    "Could not check that the silo {Silo} uses the same grain directory as this one: {Error}",
                    silo,
                    error.Message
                );
            }
        }
    }

    private async Task<bool> SharesDirectoriesAsync(SiloAddress silo, GrainManifest manifest)
    {
        var strategies = services.GetRequiredService<PlacementStrategyResolver>();
        var types =
            from grainClass in classes.All
            let type = GrainType.Create(grainClass.ActorType)
            where !grainClass.Type.IsGenericType && manifest.Grains.ContainsKey(type)
            where strategies.GetPlacementStrategy(type).IsUsingGrainDirectory
            let here = DirectoryName(manifests.LocalGrainManifest.Grains[type])
            let there = DirectoryName(manifest.Grains[type])
            select (Type: type, Here: here, There: there);

        foreach (var (type, here, _) in types.DistinctBy(each => (each.Here, each.There)))
        {
            var directory = services.GetKeyedService<IGrainDirectory>(here);
            if (directory is not null && !await FindsEntryAsync(silo, directory, type))
            {
                return false;
            }
        }
        return true;
    }

    private async Task<bool> FindsEntryAsync(SiloAddress silo, IGrainDirectory directory, GrainType type)
    {
        var entry = new GrainAddress
        {
            GrainId = GrainId.Create(type, IdSpan.Create($"qvt-check-{Guid.NewGuid():N}")),
            ActivationId = ActivationId.NewId(),
            SiloAddress = local.SiloAddress,
            MembershipVersion = membership.CurrentSnapshot.Version,
        };

        await directory.Register(entry);
        try
        {
            // The management grain is a stateless worker.
            // With a new key, Orleans has no address for it, and asks the placement director.
            RequestContext.Set(NarrowedDirectors.DestinationKey, silo);
            var management = grains.GetGrain<IManagementGrain>(Random.Shared.NextInt64());
            return await management.GetActivationAddress(grains.GetGrain(entry.GrainId)) is not null;
        }
        finally
        {
            RequestContext.Remove(NarrowedDirectors.DestinationKey);
            await directory.Unregister(entry);
        }
    }
}
