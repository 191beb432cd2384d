using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// Counts the requests that a silo cannot deserialize, for example because a method or the type of an argument has
/// changed. No incoming filter sees such a request, and clients report nothing.
///
/// In a rollout, only the new build counts these requests, because it made the change. It counts those that it
/// receives, and those that it sends.
/// </summary>
internal sealed class UnreadableRequests(GrainClasses classes, TrackerLink link, IOptions<QuarkVersionOptions> options)
    : IOutgoingGrainCallFilter
{
    // A key in the exception's Data, which Orleans sends to the caller. Its value is the grain that was called.
    // Silos without the package set no mark.
    private const string Mark = "qvt.unreadable";

    /// <summary>Whether a grain's call has failed by an unreadable request that counts for the new build.</summary>
    public bool Excuses(Exception error, GrainClass grainClass) =>
        (error.Data.Contains(Mark) || IsOfUnknownMethod(error)) && !MayBlame(grainClass);

    /// <summary>Call it before Orleans answers the request with this exception.</summary>
    public void NoteReceived(GrainId target, Exception error)
    {
        error.Data[Mark] = target.ToString();
        Count(target, error);
    }

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        // If a grain is the caller, its own call fails. Other code in the silo, such as a web API, has no such call.
        if (context.SourceContext is not null)
        {
            return context.Invoke();
        }
        return SendAsync(context);
    }

    /// <summary>Orleans names a method by an alias that begins with "inv".</summary>
    private static bool IsOfUnknownMethod(Exception error) =>
        error is TypeLoadException && error.Message.Contains("alias \"(\"inv\"", StringComparison.Ordinal);

    /// <summary>False if the called grain only passed on the exception of a call that it made.</summary>
    private static bool WasUnreadable(IOutgoingGrainCallContext call, Exception error)
    {
        if (error.Data[Mark] is string target)
        {
            return target == call.TargetId.ToString();
        }

        // The stack trace includes that of the other silo. It also shows a response that this silo could not read.
        return error.StackTrace is { } stack
            && stack.Contains("Orleans.Runtime.Messaging.MessageSerializer.TryRead", StringComparison.Ordinal)
            && !stack.Contains("Orleans.Runtime.InsideRuntimeClient.Invoke", StringComparison.Ordinal);
    }

    private async Task SendAsync(IOutgoingGrainCallContext call)
    {
        try
        {
            await call.Invoke().ConfigureAwait(false);
        }
        catch (Exception error) when (WasUnreadable(call, error))
        {
            Count(call.TargetId, error);
            throw;
        }
    }

    private void Count(GrainId target, Exception error)
    {
        if (classes.Find(target.Type) is { } grainClass && MayBlame(grainClass) && options.Value.IsFailure(error))
        {
            link.Lease.Calls(grainClass.ActorType).CountFailure();
        }
    }

    /// <summary>Without a rollout, each build counts. So the tracker knows of a caller that failed before.</summary>
    private bool MayBlame(GrainClass grainClass) => link.RolloutOf(grainClass) == 0 || link.IsTarget(grainClass);
}
