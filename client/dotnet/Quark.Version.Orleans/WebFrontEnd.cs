using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// The host's web server starts after Orleans, and stops before it. With <see cref="QuarkVersionOptions.WebPort"/>,
/// this class lets proxies send requests only while that server listens.
/// </summary>
internal sealed class WebFrontEnd(
    TrackerLink link,
    IOptions<QuarkVersionOptions> options,
    IServiceProviderIsService? services = null
) : IHostedLifecycleService
{
    // The package does not depend on ASP.NET Core, so it knows this type only by its name.
    private const string ServerType =
        "Microsoft.AspNetCore.Hosting.Server.IServer, Microsoft.AspNetCore.Hosting.Server.Abstractions";

    /// <summary>The host has a web server, and the options do not say whether that serves users.</summary>
    public bool IsUnguarded { get; } =
        options.Value.WebPort is null && Type.GetType(ServerType) is { } server && services?.IsService(server) == true;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (!options.Value.HasWebPort)
        {
            return Task.CompletedTask;
        }
        return link.BecomeActiveAsync(cancellationToken);
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (!options.Value.HasWebPort || !link.HasStarted)
        {
            return;
        }

        link.Lease.Drain(options.Value.DrainTime);
        double untilMs = Environment.TickCount64 + options.Value.DrainTime.TotalMilliseconds;
        while (link.Lease.IsAnnouncingDrain && MayWait())
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), CancellationToken.None);
        }

        bool MayWait() => Environment.TickCount64 < untilMs && !cancellationToken.IsCancellationRequested;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
