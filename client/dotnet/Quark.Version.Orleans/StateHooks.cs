using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Timers;

namespace Quark.Version.Orleans;

/// <summary>Hands each <see cref="IPersistentState{T}"/> to the grain's <see cref="StoredStates"/>.</summary>
internal sealed class StateFactoryHook(IPersistentStateFactory inner) : IPersistentStateFactory
{
    public IPersistentState<TState> Create<TState>(IGrainContext context, IPersistentStateConfiguration config)
    {
        IPersistentState<TState> state = inner.Create<TState>(context, config);
        if (
            state is IGrainMigrationParticipant participant
            && context.ActivationServices.GetRequiredService<Arrivals>().StatesOf(context) is { } states
        )
        {
            context.ObservableLifecycle.RemoveMigrationParticipant(participant);
            states.Add(participant);
        }
        return state;
    }
}

/// <summary>Hands the state of each <see cref="Grain{T}"/> to the grain's <see cref="StoredStates"/>.</summary>
internal sealed class GrainRuntimeHook(IGrainRuntime inner) : IGrainRuntime
{
    public string SiloIdentity => inner.SiloIdentity;

    public SiloAddress SiloAddress => inner.SiloAddress;

    public IGrainFactory GrainFactory => inner.GrainFactory;

    public ITimerRegistry TimerRegistry => inner.TimerRegistry;

    public IServiceProvider ServiceProvider => inner.ServiceProvider;

    public TimeProvider TimeProvider => inner.TimeProvider;

    public void DeactivateOnIdle(IGrainContext grainContext) => inner.DeactivateOnIdle(grainContext);

    public void DelayDeactivation(IGrainContext grainContext, TimeSpan timeSpan) =>
        inner.DelayDeactivation(grainContext, timeSpan);

    public IStorage<TState> GetStorage<TState>(IGrainContext grainContext)
    {
        IStorage<TState> storage = inner.GetStorage<TState>(grainContext);
        if (
            storage is not IGrainMigrationParticipant participant
            || ServiceProvider.GetRequiredService<Arrivals>().StatesOf(grainContext) is not { } states
        )
        {
            return storage;
        }

        states.Add(participant);
        return new Storage<TState>(storage, states);
    }

    /// <summary>
    /// Hides from the grain that its state can travel. The grain then reads storage at its start, unless the state has
    /// an etag. That read would drop a state that came with the grain and was never saved.
    /// </summary>
    private sealed class Storage<TState>(IStorage<TState> inner, StoredStates states) : IStorage<TState>
    {
        public TState State
        {
            get => inner.State;
            set => inner.State = value;
        }

        public string? Etag => inner.Etag;

        public bool RecordExists => inner.RecordExists;

        public Task ReadStateAsync()
        {
            if (states.IsArriving((IGrainMigrationParticipant)inner))
            {
                return Task.CompletedTask;
            }
            return inner.ReadStateAsync();
        }

        public Task WriteStateAsync() => inner.WriteStateAsync();

        public Task ClearStateAsync() => inner.ClearStateAsync();

        public Task ReadStateAsync(CancellationToken cancellationToken) => inner.ReadStateAsync(cancellationToken);

        public Task WriteStateAsync(CancellationToken cancellationToken) => inner.WriteStateAsync(cancellationToken);

        public Task ClearStateAsync(CancellationToken cancellationToken) => inner.ClearStateAsync(cancellationToken);
    }
}
