using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>How the grain directories of another silo compare with those of this one.</summary>
internal enum DirectoryMatch
{
    /// <summary>The other silo did not answer, or the two silos have no grain type in common.</summary>
    Unknown,

    Same,

    Different,
}

/// <summary>
/// Finds out whether another silo uses the same grain directories as this one.
/// Silos with different directories activate the same grains, and Orleans does not notice.
///
/// Each kind of directory needs its own test:
/// - Orleans lists the distributed directory among the activations of a silo. So this silo asks for that list.
/// - For a directory in a database, this silo writes an entry for a grain that does not exist. It asks the other silo
///   to look the entry up, and deletes it.
/// - Orleans' default directory has no public interface. So this silo reads in the other silo's manifest whether that
///   silo has replaced it. Only this test needs the package on the other silo.
/// </summary>
internal sealed class DirectoryComparison(
    IServiceProvider services,
    GrainClasses classes,
    PlacementStrategyResolver strategies,
    IClusterMembershipService membership,
    IClusterManifestProvider manifests,
    IGrainFactory grains,
    ILocalSiloDetails local,
    ILogger<DirectoryComparison> logger
)
{
    // One look-up may fail while silos join or leave.
    private const int Tries = 3;

    // The class is not public. Orleans' statistics name it in this form.
    private const string DistributedName = "Orleans.Runtime.GrainDirectory.DistributedGrainDirectory,Orleans.Runtime";

    private static readonly Type? DistributedType = Type.GetType(DistributedName);
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PauseBetweenTries = TimeSpan.FromSeconds(1);

    /// <summary>The other silos that Orleans' membership table lists as active. Some may have crashed.</summary>
    public SiloAddress[] ActiveSilos() =>
        [.. membership.CurrentSnapshot.Members.Keys.Where(silo => IsActive(silo) && !silo.Equals(local.SiloAddress))];

    /// <summary>Logs a warning if the silo stays active but never answers. That takes at most about 30 s.</summary>
    public async Task<DirectoryMatch> CompareAsync(SiloAddress silo, CancellationToken cancel)
    {
        DirectoryMatch match = DirectoryMatch.Unknown;
        for (int tried = 1; tried <= Tries; tried++)
        {
            try
            {
                match = await CompareOnceAsync(silo, cancel).WaitAsync(AnswerTime, cancel);
                if (match != DirectoryMatch.Different)
                {
                    return match;
                }
            }
            catch (Exception error) when (!cancel.IsCancellationRequested)
            {
                if (tried == Tries && match == DirectoryMatch.Unknown && IsActive(silo))
                {
                    logger.LogWarning(
                        "Could not check that the silo {Silo} uses the same grain directory as this one: {Error}",
                        silo,
                        error.Message
                    );
                }
            }

            await Task.Delay(PauseBetweenTries, cancel);
            if (!IsActive(silo))
            {
                return DirectoryMatch.Unknown;
            }
        }
        return match;
    }

    private static string DirectoryName(GrainProperties grain) =>
        grain.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.GrainDirectory)
        ?? GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY;

    private bool IsActive(SiloAddress silo) => membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active;

    private async Task<DirectoryMatch> CompareOnceAsync(SiloAddress silo, CancellationToken cancel)
    {
        GrainManifest manifest = await ManifestOfAsync(silo, cancel);

        // Each active silo must hold a part of the distributed directory, whatever its grain types are.
        bool isDistributedHere = DistributedType is not null && services.GetService(DistributedType) is not null;
        if (isDistributedHere != await HasDistributedDirectoryAsync(silo))
        {
            return DirectoryMatch.Different;
        }

        GrainType[] types = CommonTypes(manifest);
        foreach (GrainType type in types)
        {
            if (!await SharesDirectoryAsync(silo, type, manifest.Grains[type]))
            {
                return DirectoryMatch.Different;
            }
        }
        return types.Length > 0 ? DirectoryMatch.Same : DirectoryMatch.Unknown;
    }

    /// <summary>Waits until Orleans has fetched the manifest. Until then, no call can be placed on that silo.</summary>
    private async Task<GrainManifest> ManifestOfAsync(SiloAddress silo, CancellationToken cancel)
    {
        long endMs = Environment.TickCount64 + (long)AnswerTime.TotalMilliseconds;
        while (IsActive(silo) && Environment.TickCount64 < endMs)
        {
            if (manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest))
            {
                return manifest;
            }
            await Task.Delay(20, cancel);
        }
        throw new TimeoutException("The silo has not sent its manifest");
    }

    /// <summary>One grain type of both silos for each pair of directory names that these types have.</summary>
    private GrainType[] CommonTypes(GrainManifest manifest)
    {
        var types =
            from grainClass in classes.All
            let type = GrainType.Create(grainClass.ActorType)
            where !grainClass.Type.IsGenericType && manifest.Grains.ContainsKey(type)
            where strategies.GetPlacementStrategy(type).IsUsingGrainDirectory
            select type;

        return [.. types.DistinctBy(type => (LocalDirectoryName(type), DirectoryName(manifest.Grains[type])))];
    }

    private string LocalDirectoryName(GrainType type) => DirectoryName(manifests.LocalGrainManifest.Grains[type]);

    private async Task<bool> HasDistributedDirectoryAsync(SiloAddress silo)
    {
        var activations = await AskAsync(silo, grain => grain.GetDetailedGrainStatistics([DistributedName], [silo]));
        return activations.Length > 0;
    }

    private async Task<bool> SharesDirectoryAsync(SiloAddress silo, GrainType type, GrainProperties there)
    {
        string name = LocalDirectoryName(type);
        var directory = services.GetKeyedService<IGrainDirectory>(name);
        if (directory is null)
        {
            return name == DirectoryName(there) && !DirectoryChoice.HasReplacedDefault(there);
        }
        if (directory.GetType() == DistributedType)
        {
            return name == DirectoryName(there);
        }
        return await FindsEntryAsync(silo, directory, type);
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
            IAddressable missingGrain = grains.GetGrain(entry.GrainId);
            return await AskAsync(silo, grain => grain.GetActivationAddress(missingGrain).AsTask()) is not null;
        }
        finally
        {
            await directory.Unregister(entry);
        }
    }

    /// <summary>Calls Orleans' management grain on that silo.</summary>
    private async Task<T> AskAsync<T>(SiloAddress silo, Func<IManagementGrain, Task<T>> question)
    {
        // The request context is restored when this async method returns.
        RequestContext.Set(NarrowedDirectors.DestinationKey, silo);

        // The management grain is a stateless worker.
        // With a new key, Orleans has no address for it, and asks the placement director.
        return await question(grains.GetGrain<IManagementGrain>(Random.Shared.NextInt64()));
    }
}
