namespace Quark.Version.Client;

/// <summary>A call that <see cref="CallCounter.Begin{TId}(TId)"/> began. It counts once, however often it is ended or disposed.</summary>
public readonly struct RunningCall : IDisposable
{
    private readonly CallCounter? counter;
    private readonly long number;

    internal RunningCall(CallCounter counter, long number) => (this.counter, this.number) = (counter, number);

    /// <summary>Counts the call with its time and outcome.</summary>
    public void End(bool failed) => counter?.End(number, failed);

    /// <summary>Counts the call as failed, unless it was ended before. So an exception that leaves a <c>using</c> block fails the call.</summary>
    public void Dispose() => End(failed: true);
}
