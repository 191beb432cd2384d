using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>Counts the calls that the application's grains serve, by type and outcome. A call that hangs counts as failed.</summary>
internal sealed class CallFilter(GrainClasses classes, Activations activations, TrackerLink link, IOptions<QuarkVersionOptions> options)
    : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        Activation? grain = activations.Find(context.TargetContext);
        return (grain?.Class ?? classes.Find(context.TargetId.Type)) is { } grainClass ? CountAsync(context, grainClass, grain) : context.Invoke();
    }

    private async Task CountAsync(IIncomingGrainCallContext context, GrainClass grainClass, Activation? grain)
    {
        RunningCall call = (grain?.Counter ?? link.Lease.Calls(grainClass.ActorType)).Begin(context.TargetId);
        bool failed = false;
        grain?.BeginCall();
        try
        {
            await context.Invoke();
        }
        catch (Exception error) when (options.Value.IsFailure(error))
        {
            failed = true;
            throw;
        }
        finally
        {
            call.End(failed);
            grainClass.NoteCall();
            grain?.EndCall();
        }
    }
}
