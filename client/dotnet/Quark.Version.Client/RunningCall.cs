namespace Quark.Version.Client;

/// <summary>What the tracker compares the time of a good call with.</summary>
public enum CallTiming
{
    /// <summary>The other calls of its type and of its method.</summary>
    Usual,

    /// <summary>
    /// The first answers of other actors for its method. An actor may have to fill a cache for its first answer.
    /// Only a named call in a rollout of a service can be compared in this way, so any other call counts as
    /// <see cref="Usual"/>.
    /// </summary>
    FirstAnswer,

    /// <summary>Nothing. This is for the first answer of an actor whose cache a move has emptied.</summary>
    None,
}

/// <summary>
/// A call that <see cref="CallCounter.Begin{TId}(TId)"/> began. It counts once, however often it is ended or disposed.
/// </summary>
public readonly struct RunningCall : IDisposable
{
    private readonly CallCounter? counter;
    private readonly long number;

    internal RunningCall(CallCounter counter, long number) => (this.counter, this.number) = (counter, number);

    /// <summary>Counts the call with its time and outcome.</summary>
    public void End(bool failed) => End(failed, CallTiming.Usual);

    /// <summary>The same, for a call whose time is not like that of the others.</summary>
    public void End(bool failed, CallTiming timing) => counter?.End(number, failed, timing);

    /// <summary>
    /// Ends a call that says nothing about the build. It does not count, unless it was reported as hanging.
    /// </summary>
    public void Discard() => counter?.Discard(number);

    /// <summary>
    /// Counts the call as failed, unless it was ended before.
    /// So an exception that leaves a <c>using</c> block fails the call.
    /// </summary>
    public void Dispose() => End(failed: true);
}
