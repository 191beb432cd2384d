using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Tests;

/// <summary>How a test steers and observes the grains of one silo.</summary>
public sealed class Script
{
    public Func<string, Task> OnActivate { get; set; } = _ => Task.CompletedTask;

    public Func<string, Task> OnCall { get; set; } = _ => Task.CompletedTask;

    public Func<string, Task> OnDeactivate { get; set; } = _ => Task.CompletedTask;

    public ConcurrentQueue<string> Left { get; } = new();
}

public interface IProbe : IGrainWithStringKey
{
    /// <summary>The name of the grain's silo, and how many calls the grain remembers.</summary>
    [AlwaysInterleave]
    Task<(string Silo, int Calls)> Ask();

    Task MoveYourself();
}

public interface IBox<T> : IProbe;

public abstract class Probe : Grain, IProbe, IGrainMigrationParticipant
{
    private int calls;

    private Script Script => ServiceProvider.GetRequiredService<Script>();

    public async Task<(string Silo, int Calls)> Ask()
    {
        await Script.OnCall(this.GetPrimaryKeyString());
        return (ServiceProvider.GetRequiredService<ILocalSiloDetails>().Name, ++calls);
    }

    public Task MoveYourself()
    {
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        Script.OnActivate(this.GetPrimaryKeyString());

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Script.Left.Enqueue(this.GetPrimaryKeyString());
        return Script.OnDeactivate(this.GetPrimaryKeyString());
    }

    public void OnDehydrate(IDehydrationContext context) => context.TryAddValue(nameof(calls), calls);

    public void OnRehydrate(IRehydrationContext context) => context.TryGetValue(nameof(calls), out calls);
}

public sealed class PlainGrain : Probe;

[PreferLocalPlacement]
public sealed class LocalGrain : Probe;

[RandomPlacement]
public sealed class RandomGrain : Probe;

[HashBasedPlacement]
public sealed class HashedGrain : Probe;

[ActivationCountBasedPlacement]
public sealed class CountedGrain : Probe;

[OwnPlacement]
public sealed class OwnGrain : Probe;

[StatelessWorker(1)]
public sealed class WorkerGrain : Probe;

[PreferLocalPlacement, Immovable]
public sealed class FixedGrain : Probe;

[PreferLocalPlacement]
public sealed class BoxGrain<T> : Probe, IBox<T>;

public sealed class OwnPlacement : PlacementStrategy;

public sealed class OwnPlacementAttribute() : PlacementAttribute(new OwnPlacement());

/// <summary>Takes the silo that started first, and knows nothing of hints.</summary>
public sealed class OwnDirector : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy,
        PlacementTarget target,
        IPlacementContext context
    ) => Task.FromResult(context.GetCompatibleSilos(target).MinBy(silo => silo.Endpoint.Port)!);
}
