namespace Quark.Version.Orleans;

/// <summary>How a move ended.</summary>
internal enum MoveOutcome
{
    /// <summary>Orleans sent the grain's state to another silo.</summary>
    Moved,

    /// <summary>The grain ended here. Its next call activates it from storage.</summary>
    Deactivated,

    /// <summary>The grain was still here when its move timed out. Orleans goes on deactivating it.</summary>
    Stuck,
}

/// <summary>One grain on this silo: how busy it is, and its way out.</summary>
internal sealed class Activation(IGrainContext context, GrainClass grainClass, CallCounter counter)
    : IGrainMigrationParticipant
{
    private Action? whenIdle;
    private string[] answeredMethods = [];
    private int callsInFlight;
    private volatile bool wasSent;

    public GrainId Id => context.GrainId;

    public GrainClass Class => grainClass;

    public CallCounter Counter => counter;

    public int CallsInFlight => Volatile.Read(ref callsInFlight);

    public RunningWork Work { get; } = new();

    /// <summary>The grain has no running call, no open transaction and no open enumeration.</summary>
    public bool IsIdle => CallsInFlight == 0 && !Work.HasSessions;

    public long CameMs { get; } = Environment.TickCount64;

    public long LastCallMs { get; private set; } = Environment.TickCount64;

    /// <summary><c>OnActivateAsync</c> has succeeded.</summary>
    public bool WasActivated { get; set; }

    public bool IsLeaving { get; set; }

    public bool CameByMove { get; init; }

    /// <summary>The number of the rollout that was open when the grain came, or 0.</summary>
    public ulong CameIn { get; init; }

    /// <summary>
    /// The number of the rollout that moved the grain here, if a call of the grain has failed in that rollout.
    /// Otherwise 0.
    /// </summary>
    public ulong FailedAfterMoveIn { get; set; }

    /// <summary>The package has begun to move or to deactivate the grain.</summary>
    public bool WasAskedToLeave { get; private set; }

    /// <summary>
    /// If the grain came here although the tracker offered other silos: the number of the open rollout then, or 0.
    /// </summary>
    public ulong? StrayedIn { get; init; }

    /// <summary>The silo was cordoned or staged when the grain came.</summary>
    public bool FoundSiloClosed { get; init; }

    public void BeginCall()
    {
        Interlocked.Increment(ref callsInFlight);
        LastCallMs = Environment.TickCount64;
    }

    public void EndCall()
    {
        Interlocked.Decrement(ref callsInFlight);
        LeaveIfIdle();
    }

    /// <summary>
    /// Only answers in the rollout of <see cref="CameIn"/> are noted, so that other calls cost nothing.
    /// </summary>
    public bool HasAnswered(string method) => Array.IndexOf(answeredMethods, method) >= 0;

    /// <summary>Call it on the grain's scheduler.</summary>
    public void NoteAnswer(string method)
    {
        if (!HasAnswered(method))
        {
            answeredMethods = [.. answeredMethods, method];
        }
    }

    /// <summary>
    /// Migrates the grain, or deactivates it if there is no destination. It first waits until the grain is idle: a
    /// leaving grain takes no new calls, so a running call that waits for a call back to this grain would time out.
    /// </summary>
    /// <returns>Null if <c>mayLeave</c> says no when the grain is idle, or when the wait is over.</returns>
    public async Task<MoveOutcome?> LeaveAsync(
        SiloAddress? destination,
        Func<Activation, bool> mayLeave,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        var begun = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref whenIdle, Decide);
        context.Scheduler.QueueAction(LeaveIfIdle);

        Task idleOrGone = Task.WhenAny(begun.Task, context.Deactivated);
        await idleOrGone.WaitAsync(timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Leave();
        if (!await begun.Task)
        {
            return null;
        }

        await context.Deactivated.WaitAsync(timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!context.Deactivated.IsCompleted)
        {
            return MoveOutcome.Stuck;
        }
        return wasSent ? MoveOutcome.Moved : MoveOutcome.Deactivated;

        void Decide()
        {
            bool leaves = mayLeave(this);
            if (leaves)
            {
                BeginToLeave(destination);
            }
            begun.SetResult(leaves);
        }
    }

    /// <summary>Begins a move that waits. Call it on the grain's scheduler, so that no call begins meanwhile.</summary>
    public void LeaveIfIdle()
    {
        if (Volatile.Read(ref whenIdle) is not null && IsIdle)
        {
            Leave();
        }
    }

    void IGrainMigrationParticipant.OnDehydrate(IDehydrationContext dehydrationContext) => wasSent = true;

    void IGrainMigrationParticipant.OnRehydrate(IRehydrationContext rehydrationContext) { }

    private void Leave() => Interlocked.Exchange(ref whenIdle, null)?.Invoke();

    private void BeginToLeave(SiloAddress? destination)
    {
        WasAskedToLeave = true;
        if (destination is null)
        {
            context.Deactivate(
                new(DeactivationReasonCode.ShuttingDown, "The silo drains, and no other silo may take the grain.")
            );
        }
        else
        {
            context.Migrate(new() { [NarrowedDirectors.DestinationKey] = destination });
        }
    }
}
