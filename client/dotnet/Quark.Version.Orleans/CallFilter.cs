namespace Quark.Version.Orleans;

/// <summary>Counts the calls that the application's grains serve, by type, method and outcome. A call that hangs counts as failed.</summary>
internal sealed class CallFilter(GrainClasses classes, Activations activations, TrackerLink link, CallOutcomes outcomes, HungCalls hung)
    : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        Activation? grain = activations.Find(context.TargetContext);
        return (grain?.Class ?? classes.Find(context.TargetId.Type)) is { } grainClass ? CountAsync(context, grainClass, grain) : context.Invoke();
    }

    private async Task CountAsync(IIncomingGrainCallContext context, GrainClass grainClass, Activation? grain)
    {
        CallCounter counter = grain?.Counter ?? link.Lease.Calls(grainClass.ActorType);
        // Shares do not steer stateless workers. They count as one actor, so that the tracker does not wait for their calls.
        IdSpan actor = grain is null ? default : context.TargetId.Key;
        bool isWork = CallOutcomes.IsWork(context);
        RunningCall? timed = isWork && !CallOutcomes.IsEnumeration(context) ? counter.Begin(actor, context.MethodName) : null;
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
                (timed ?? counter.Begin(actor, CallOutcomes.EnumeratedMethod(context))).End(failed.Value);
            }
            outcomes.End(context);
            grainClass.NoteCall();
            grain?.EndCall();
        }
    }
}
