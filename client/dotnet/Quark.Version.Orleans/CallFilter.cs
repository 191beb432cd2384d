namespace Quark.Version.Orleans;

/// <summary>
/// Counts the calls that the application's grains serve, by type, method and outcome. A call that hangs counts as
/// failed. It is the outermost filter, so it sees what the caller gets, also from the application's own filters.
///
/// In a rollout, it leaves out what would blame the new build unfairly: the time of a first answer, the failures of a
/// grain that has lost its fields (<see cref="FragileGrains"/>), and those of a single grain
/// (<see cref="WorstGrain"/>).
/// </summary>
internal sealed class CallFilter(
    GrainClasses classes,
    Activations activations,
    TrackerLink link,
    CallOutcomes outcomes,
    HungCalls hung,
    FragileGrains fragile,
    SiloNotes notes
) : IIncomingGrainCallFilter
{
    // Among many failing grains, the worst one leads only for a moment. That needs no warning.
    private const int LeftOutBeforeWarning = 10;

    public Task Invoke(IIncomingGrainCallContext context)
    {
        Activation? grain = activations.Find(context.TargetContext);
        GrainClass? grainClass = grain?.Class ?? classes.Find(context.TargetId.Type);
        if (grainClass is null)
        {
            return context.Invoke();
        }
        return CountAsync(context, grainClass, grain);
    }

    /// <summary>Counts an exception that Orleans has kept from the grain's caller.</summary>
    public void CountHiddenFailure(Activation grain)
    {
        ulong rollout = link.RolloutOf(grain.Class);
        if (rollout == 0 || !IsOfWorstGrain(grain, rollout))
        {
            grain.Counter.CountFailure();
        }
    }

    private async Task CountAsync(IIncomingGrainCallContext context, GrainClass grainClass, Activation? grain)
    {
        ulong rollout = link.RolloutOf(grainClass);
        bool isFirstAnswer = rollout != 0 && grain?.CameIn == rollout && !grain.HasAnswered(context.MethodName);
        bool isWork = CallOutcomes.IsWork(context);

        RunningCall? timed = null;
        if (isWork && !CallOutcomes.IsEnumeration(context))
        {
            timed = Begin(grainClass, grain, context.MethodName);
        }

        bool? failed = false;
        outcomes.Begin(context);
        grain?.BeginCall();
        try
        {
            await hung.InvokeAsync(context, grainClass);
            failed = outcomes.HasFailed(context, grainClass);
        }
        catch (Exception error) when (outcomes.IsFailure(error, context, grainClass))
        {
            failed = true;
            throw;
        }
        finally
        {
            if (isWork && failed is not null)
            {
                RunningCall call = timed ?? Begin(grainClass, grain, CallOutcomes.EnumeratedMethod(context));
                End(call, grain, rollout, isFirstAnswer, failed.Value);
            }

            if (isFirstAnswer)
            {
                grain!.NoteAnswer(context.MethodName);
            }

            outcomes.End(context);
            grainClass.NoteCall();
            grain?.EndCall();
        }
    }

    private RunningCall Begin(GrainClass grainClass, Activation? grain, string method)
    {
        // The stateless workers of a type count as one actor.
        // No step waits for their calls, because an old silo may keep them.
        if (grain is null)
        {
            return link.Lease.Calls(grainClass.ActorType).Begin(default(IdSpan), method);
        }
        return grain.Counter.Begin(grain.Id.Key, method, fragile.FollowShare(grainClass));
    }

    private void End(RunningCall call, Activation? grain, ulong rollout, bool isFirstAnswer, bool failed)
    {
        if (grain is null || rollout == 0)
        {
            call.End(failed);
        }
        else if (!failed)
        {
            grain.Class.WorstGrain.NoteGoodCall(grain.Id, rollout);
            call.End(failed, TimingOf(grain, isFirstAnswer));
        }
        else if (fragile.NoteFailure(grain, rollout, isFirstAnswer) || IsOfWorstGrain(grain, rollout))
        {
            call.Discard();
        }
        else
        {
            call.End(failed);
        }
    }

    /// <summary>
    /// A new grain is as cold on the old build as on the new one.
    /// But only the new build gets grains whose cache a move has emptied.
    /// </summary>
    private static CallTiming TimingOf(Activation grain, bool isFirstAnswer)
    {
        if (!isFirstAnswer)
        {
            return CallTiming.Usual;
        }
        return grain.CameByMove ? CallTiming.None : CallTiming.FirstAnswer;
    }

    private bool IsOfWorstGrain(Activation grain, ulong rollout)
    {
        long leftOut = grain.Class.WorstGrain.NoteFailure(grain.Id, rollout);
        if (leftOut >= LeftOutBeforeWarning)
        {
            notes.NoteWorstGrain(grain.Class.ActorType);
        }
        return leftOut > 0;
    }
}
