using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>Ties the tracker to the start and the stop of the silo.</summary>
internal sealed class SiloLife(
    TrackerLink link,
    GrainMover mover,
    Activations activations,
    StatelessWorkers workers,
    GrainClasses classes,
    OtherSilos others,
    IOptions<QuarkVersionOptions> options,
    ILogger<SiloLife> logger
) : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly CancellationTokenSource stop = new();
    private Task moving = Task.CompletedTask;
    private Task following = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // The record is there before the silo joins Orleans.
        // Otherwise others would take it for a silo without the package.
        lifecycle.Subscribe<TrackerLink>(ServiceLifecycleStage.RuntimeInitialize - 1, link.JoinAsync, _ =>
            link.DisposeAsync().AsTask()
        );

        // Stages stop in reverse order, so the grains move while all of Orleans still runs.
        lifecycle.Subscribe<GrainMover>(ServiceLifecycleStage.Last, StartAsync, DrainAsync);
        lifecycle.Subscribe<SiloLife>(
            ServiceLifecycleStage.BecomeActive - 1,
            _ => Task.CompletedTask,
            others.PassCallsOnAsync
        );
    }

    private async Task StartAsync(CancellationToken cancel)
    {
        IEnumerable<string> namedTypes = options.Value.RolloutMovesByType.Keys;
        foreach (string type in namedTypes.Where(type => classes.Find(GrainType.Create(type)) is null))
        {
            logger.LogWarning(
                "RolloutMovesByType names {Type}, but this silo has no such grain type. "
                    + "The type of HelloGrain is hello",
                type
            );
        }

        if (!options.Value.HasWebPort)
        {
            await link.BecomeActiveAsync(cancel); // With a web port, WebFrontEnd does this later.
        }

        moving = Task.Run(() => mover.RunAsync(stop.Token), CancellationToken.None);
        following = Task.Run(FollowChangesAsync, CancellationToken.None);
    }

    private async Task FollowChangesAsync()
    {
        ClusterSnapshot? seen = null;
        (V1.Standing?, bool?, bool?) standing = default;

        // Before the first snapshot, a wait would end with each refusal of the tracker.
        while (link.Snapshot is null)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop.Token);
        }

        while (true)
        {
            seen = await link.Watch.WaitAsync(snapshot => snapshot != seen, stop.Token);
            workers.FollowChange();
            activations.Alarm.Ring();

            var before = standing;
            standing = (link.Build?.Record.Standing, link.Build?.IsCurrent, link.Build?.IsTarget);
            if (link.IsDraining || standing != before)
            {
                // Heartbeats carry the progress of the drain, and their answers carry the silo's claim.
                link.Lease.RenewNow();
            }
        }
    }

    private async Task DrainAsync(CancellationToken cancel)
    {
        link.BeginToStop();
        workers.FollowChange();
        activations.Alarm.Ring();

        TimeSpan drainTime = others.AreAllDead ? TimeSpan.Zero : options.Value.DrainTime;
        await moving.WaitAsync(drainTime, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await stop.CancelAsync();
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await moving;

        if (!others.AreAllDead && activations.All.Count() is > 0 and int left)
        {
            logger.LogWarning("{Grains} grains are still on this silo. Orleans deactivates them", left);
        }
        link.Lease.Advance(V1.SiloStatus.ShuttingDown);
    }
}
