using Microsoft.Extensions.Hosting;

namespace Upgrade;

/// <summary>Keeps a host that runs inside another program from taking that program's Ctrl-C.</summary>
public sealed class NoSignals : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
