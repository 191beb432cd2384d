namespace Quark.Version.Orleans;

/// <summary>Refuses to join a cluster that uses another grain directory.</summary>
internal sealed class DirectoryCheck(DirectoryComparison comparison) : ILifecycleParticipant<ISiloLifecycle>
{
    // At this stage, the silo can call the others, but it has no grains and no part of a directory yet.
    private const int BeforeBecomingActive = ServiceLifecycleStage.BecomeActive - 50;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<DirectoryCheck>(BeforeBecomingActive, RefuseOtherDirectoryAsync);

    private async Task RefuseOtherDirectoryAsync(CancellationToken cancel)
    {
        SiloAddress[] silos = comparison.ActiveSilos();
        DirectoryMatch[] matches = await Task.WhenAll(silos.Select(silo => comparison.CompareAsync(silo, cancel)));

        // One silo with the same directory is enough. Otherwise no silo could join a cluster that is already mixed.
        // A silo that does not answer is no reason to refuse, because the table still lists silos that have crashed.
        if (matches.Contains(DirectoryMatch.Different) && !matches.Contains(DirectoryMatch.Same))
        {
            SiloAddress other = silos[Array.IndexOf(matches, DirectoryMatch.Different)];
            throw new OrleansConfigurationException(
                $"This silo does not join the cluster, because the silo {other} uses another grain directory, "
                    + "so grains would run twice. Give this silo the directory of the running silos. "
                    + "To change the directory, stop all silos before you start the first new one"
            );
        }
    }
}
