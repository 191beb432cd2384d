using Microsoft.Extensions.Logging;

namespace Quark.Version.Orleans;

/// <summary>
/// Warns while another silo uses another grain directory. <see cref="DirectoryCheck"/> cannot always prevent that:
/// the other silo may lack the package, or both silos may have started at the same moment.
/// </summary>
internal sealed class DirectoryWatch(DirectoryComparison comparison, SiloNotes notes, ILogger<DirectoryWatch> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly CancellationTokenSource stop = new();
    private readonly HashSet<SiloAddress> compared = [];
    private readonly HashSet<SiloAddress> differing = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<DirectoryWatch>(ServiceLifecycleStage.Last, StartAsync, _ => stop.CancelAsync());

    private Task StartAsync(CancellationToken cancel)
    {
        Task.Run(WatchAsync, CancellationToken.None).Ignore();
        return Task.CompletedTask;
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(stop.Token))
        {
            SiloAddress[] active = comparison.ActiveSilos();
            compared.IntersectWith(active);
            differing.IntersectWith(active);

            foreach (SiloAddress silo in active)
            {
                if (compared.Add(silo))
                {
                    await CompareAsync(silo);
                }
            }
            notes.OtherDirectory = differing.FirstOrDefault();
        }
    }

    private async Task CompareAsync(SiloAddress silo)
    {
        if (await comparison.CompareAsync(silo, stop.Token) == DirectoryMatch.Different)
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
}
