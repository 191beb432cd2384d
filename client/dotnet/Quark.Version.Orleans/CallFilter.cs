using System.Diagnostics;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>Counts the calls that the application's grains serve, by type and outcome.</summary>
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
        long began = Stopwatch.GetTimestamp();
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
            var took = new TimeSpan(Math.Max(Stopwatch.GetElapsedTime(began).Ticks, options.Value.FastEnough.Ticks));
            (grain?.Counter ?? link.Lease.Calls(grainClass.ActorType)).Count(took, failed);
            grainClass.NoteCall();
            grain?.EndCall();
        }
    }
}
