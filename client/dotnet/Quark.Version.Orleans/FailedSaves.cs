using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace Quark.Version.Orleans;

/// <summary>
/// Counts each <c>OnDeactivateAsync</c> that throws, because grains save their state there.
/// Orleans swallows the exception, and tells only its log and a trace span.
/// Orleans has no constants for the names of that span, so a test checks them.
/// </summary>
internal sealed class FailedSaves(Activations activations, IGrainContextAccessor current) : IHostedService, IDisposable
{
    private const string SourceName = "Microsoft.Orleans.Lifecycle";
    private const string SpanName = "execute OnDeactivateAsync";

    private readonly ActivityListener listener = new()
    {
        ShouldListenTo = source => source.Name == SourceName,
        Sample = (ref span) =>
            span.Name == SpanName ? ActivitySamplingResult.PropagationData : ActivitySamplingResult.None,
    };

    public Task StartAsync(CancellationToken cancellationToken)
    {
        listener.ActivityStopped = CountIfFailed;
        ActivitySource.AddActivityListener(listener);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => listener.Dispose();

    // The listener hears all silos of the process, but only this silo's grains are in its list.
    private void CountIfFailed(Activity span)
    {
        bool isFailedSave = span is { OperationName: SpanName, Status: ActivityStatusCode.Error };
        if (isFailedSave && current.GrainContext is { } context)
        {
            activations.Find(context)?.Counter.CountFailure();
        }
    }
}
