using Orleans.Timers;

namespace Quark.Version.Orleans;

/// <summary>
/// Orleans' timers, with a count of those that would not come back after a move.
/// Orleans ends all timers of a grain that moves, and only its constructor and <c>OnActivateAsync</c> run again.
/// </summary>
internal sealed class WatchedTimers(ITimerRegistry inner, Activations activations) : ITimerRegistry
{
    public IGrainTimer RegisterGrainTimer<TState>(
        IGrainContext grainContext,
        Func<TState, CancellationToken, Task> callback,
        TState state,
        GrainTimerCreationOptions options
    )
    {
        ArgumentNullException.ThrowIfNull(callback);

        // Orleans gives each grain that enumerates a timer, which only drops abandoned enumerators.
        if (grainContext is SystemTarget || state is IAsyncEnumerableGrainExtension)
        {
            return inner.RegisterGrainTimer(grainContext, callback, state, options);
        }

        var timer = new Timer(grainContext, activations);
        IGrainTimer registered = inner.RegisterGrainTimer(grainContext, TickAsync, state, options);
        return timer.Start(registered, options.DueTime, options.Period);

        Task TickAsync(TState each, CancellationToken cancel) => timer.TickAsync(() => callback(each, cancel), cancel);
    }

    [Obsolete("Orleans has replaced it by RegisterGrainTimer")]
    public IDisposable RegisterTimer(
        IGrainContext grainContext,
        Func<object?, Task> callback,
        object? state,
        TimeSpan dueTime,
        TimeSpan period
    )
    {
        ArgumentNullException.ThrowIfNull(callback);
        if (grainContext is SystemTarget)
        {
            return inner.RegisterTimer(grainContext, callback, state, dueTime, period);
        }

        var timer = new Timer(grainContext, activations);
        IDisposable registered = inner.RegisterTimer(grainContext, TickAsync, state, dueTime, period);
        return timer.Start(registered, dueTime, period);

        Task TickAsync(object? each) => timer.TickAsync(() => callback(each), default);
    }

    private sealed class Timer(IGrainContext context, Activations activations) : IGrainTimer
    {
        private IDisposable? inner;
        private Activation? countedIn;
        private bool comesBack;
        private bool ticksAgain;
        private bool repeats;

        public Timer Start(IDisposable timer, TimeSpan dueTime, TimeSpan period)
        {
            inner = timer;
            Note(dueTime, period);
            return this;
        }

        public async Task TickAsync(Func<Task> callback, CancellationToken disposed)
        {
            ticksAgain = repeats;
            try
            {
                await callback();
            }
            catch (OperationCanceledException) when (disposed.IsCancellationRequested)
            {
                // The grain has ended its timer. No call filter sees this token, so the tick would count as failed.
            }
            finally
            {
                if (!ticksAgain)
                {
                    CountIn(null);
                }
            }
        }

        public void Change(TimeSpan dueTime, TimeSpan period)
        {
            if (inner is IGrainTimer timer)
            {
                timer.Change(dueTime, period);
                Note(dueTime, period);
            }
        }

        public void Dispose()
        {
            Interlocked.Exchange(ref inner, null)?.Dispose();
            CountIn(null);
        }

        private void Note(TimeSpan dueTime, TimeSpan period)
        {
            ticksAgain = dueTime != Timeout.InfiniteTimeSpan;
            repeats = period != Timeout.InfiniteTimeSpan;

            if (activations.Find(context) is { WasActivated: true } grain)
            {
                CountIn(ticksAgain && !comesBack ? grain : null);
            }
            else
            {
                comesBack = ticksAgain;
            }
        }

        private void CountIn(Activation? grain)
        {
            grain?.Work.AddTimer();
            grain?.Class.StartsTimers = true;

            Activation? before = Interlocked.Exchange(ref countedIn, grain);
            before?.Work.RemoveTimer();
            if (before is not null && grain is null)
            {
                activations.NoteChange(before);
            }
        }
    }
}
