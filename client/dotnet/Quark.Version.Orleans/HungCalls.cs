using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// Rescues the grains of a version that was rolled back from calls that hang.
///
/// Orleans ends no grain while one of its calls runs.
/// So this class deactivates the grain, and then stops waiting for the call.
/// The call is then over for Orleans, and the grain's next call activates it on a silo of the current version.
///
/// This fails if the grain blocks its thread.
/// The silo then logs that it must be stopped, and its stop does not wait for such grains.
/// </summary>
internal sealed class HungCalls(
    IServiceProvider services,
    GrainClasses classes,
    Activations activations,
    TrackerLink link,
    SiloRecord record,
    IOptions<QuarkVersionOptions> options,
    ILogger<HungCalls> logger
) : IHostedService, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<Call, bool> running = new();
    private readonly PeriodicTimer timer = new(Pause);

    // The grains that were given up and have not ended yet, and since when.
    private readonly ConcurrentDictionary<IGrainContext, long> givenUpMs = new(ReferenceEqualityComparer.Instance);
    private bool wasStopAsked;

    /// <summary>Invokes the call.</summary>
    /// <exception cref="TimeoutException">The call was given up.</exception>
    public async Task InvokeAsync(IIncomingGrainCallContext context, GrainClass grainClass)
    {
        var call = new Call(context, grainClass);
        running[call] = true;
        try
        {
            Task work = context.Invoke();
            if (!work.IsCompleted && await Task.WhenAny(work, call.Task) != work)
            {
                work.Ignore();
                throw new TimeoutException(
                    $"The call {context.MethodName} of {context.TargetId} hangs in this build, which was rolled back"
                );
            }
            await work;
        }
        finally
        {
            running.TryRemove(call, out _);
        }
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = WatchAsync();
        return Task.CompletedTask;
    }

    /// <summary>
    /// The host calls this just before it stops the silo.
    /// Only who stops the silo can cut Orleans' wait for grains short.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!classes.All.Any(link.IsRolledBack))
        {
            return;
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task stopping = services.GetRequiredService<Silo>().StopAsync(patience.Token);
        while (!stopping.IsCompleted && !OnlyHungGrainsAreLeft())
        {
            await Task.WhenAny(stopping, Task.Delay(Pause, CancellationToken.None));
        }

        await Task.WhenAny(stopping, Task.Delay(options.Value.StopGrace, CancellationToken.None));
        if (OnlyHungGrainsAreLeft())
        {
            await patience.CancelAsync();
        }
        await stopping;
    }

    public void Dispose() => timer.Dispose();

    private bool OnlyHungGrainsAreLeft()
    {
        IEnumerable<IGrainContext> remaining = givenUpMs.Keys.Where(grain => !grain.Deactivated.IsCompleted);
        HashSet<GrainId> hung = [.. remaining.Select(grain => grain.GrainId)];
        return hung.Count > 0 && activations.All.All(grain => hung.Contains(grain.Id));
    }

    private async Task WatchAsync()
    {
        while (await timer.WaitForNextTickAsync())
        {
            if (!running.IsEmpty && classes.All.Any(link.IsRolledBack))
            {
                GiveUpOverdueCalls();
            }
            AskForStopIfGrainsStay();
        }
    }

    private bool IsOverdue(Call call)
    {
        if (call.IsOlderThan(options.Value.HangTime))
        {
            return true;
        }

        // If a grain needs more than Orleans' DeactivationTimeout to end, it stays in the directory.
        // So its other calls get little time.
        bool wasGivenUp = givenUpMs.TryGetValue(call.Grain, out long sinceMs);
        return wasGivenUp && Environment.TickCount64 - sinceMs > options.Value.StopGrace.TotalMilliseconds;
    }

    private void GiveUpOverdueCalls()
    {
        int count = 0;
        foreach (var (call, _) in running)
        {
            if (!call.Task.IsCompleted && IsOverdue(call) && link.IsRolledBack(call.Class))
            {
                const string Why = "A call hangs, and the grain's version was rolled back.";

                // In the other order, the grain would begin its next call, and hang again.
                call.Grain.Deactivate(new(DeactivationReasonCode.ActivationUnresponsive, Why));
                givenUpMs.TryAdd(call.Grain, Environment.TickCount64);
                call.SetResult();
                count++;
            }
        }

        if (count > 0)
        {
            logger.LogWarning(
                "Gave up {Calls} calls that hang in a version that was rolled back, and deactivated their grains",
                count
            );
        }
    }

    private void AskForStopIfGrainsStay()
    {
        int stuck = 0;
        foreach (var (grain, sinceMs) in givenUpMs)
        {
            if (grain.Deactivated.IsCompleted)
            {
                givenUpMs.TryRemove(grain, out _);
            }
            else if (Environment.TickCount64 - sinceMs > options.Value.MoveTimeout.TotalMilliseconds)
            {
                stuck++;
            }
        }

        if (stuck > 0 && !wasStopAsked)
        {
            logger.LogError(
                "Stop the silo {Silo}. Its version was rolled back, but {Grains} grains hang and cannot leave it",
                record.Id,
                stuck
            );
        }
        wasStopAsked = stuck > 0;
    }

    /// <summary>Its task completes when the call is given up.</summary>
    private sealed class Call(IIncomingGrainCallContext context, GrainClass grainClass)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private readonly long beganMs = Environment.TickCount64;

        // A method with a [ResponseTimeout] is meant to take that long.
        private readonly TimeSpan ownTime = context.Request.GetDefaultResponseTimeout() ?? TimeSpan.Zero;

        public IGrainContext Grain { get; } = context.TargetContext;

        public GrainClass Class => grainClass;

        public bool IsOlderThan(TimeSpan time) =>
            Environment.TickCount64 - beganMs >= Math.Max(time.TotalMilliseconds, ownTime.TotalMilliseconds);
    }
}
