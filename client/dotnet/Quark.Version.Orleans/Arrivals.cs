using System.Diagnostics.CodeAnalysis;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace Quark.Version.Orleans;

/// <summary>
/// Adds each grain of the application to <see cref="Activations"/> when the grain directory has accepted it here.
/// </summary>
internal sealed class Arrivals(
    GrainClasses classes,
    Activations activations,
    TrackerLink link,
    SiloRecord record,
    SiloCode code,
    PlacementStrategyResolver strategies
) : IConfigureGrainContextProvider, IConfigureGrainContext
{
    public bool TryGetConfigurator(
        GrainType grainType,
        GrainProperties properties,
        [NotNullWhen(true)] out IConfigureGrainContext? configurator
    )
    {
        configurator = Covers(grainType) ? this : null;
        return configurator is not null;
    }

    public void Configure(IGrainContext context)
    {
        // Orleans up to 10.2 runs the grain's constructor before this or beside it. It holds this lock meanwhile.
        lock (context)
        {
            StoredStates states = StatesOf(context)!;
            Subscribe(GrainLifecycleStage.First, () => Add(context, states.CameByMove));
            Subscribe(GrainLifecycleStage.SetupState + 1, states.EndArrival);
        }

        void Subscribe(int stage, Action start)
        {
            context.ObservableLifecycle.Subscribe<Arrivals>(stage, _ =>
            {
                start();
                return Task.CompletedTask;
            });
        }
    }

    /// <summary>Null for stateless workers and for Orleans' own grains.</summary>
    public StoredStates? StatesOf(IGrainContext context)
    {
        lock (context)
        {
            StoredStates? states = context.GetComponent<StoredStates>();
            if (states is null && Covers(context.GrainId.Type))
            {
                states = new StoredStates(code.StatePrefix);
                context.SetComponent(states);
                context.ObservableLifecycle.AddMigrationParticipant(states);
            }
            return states;
        }
    }

    private bool Covers(GrainType type) =>
        classes.Find(type) is not null && strategies.GetPlacementStrategy(type).IsUsingGrainDirectory;

    private void Add(IGrainContext context, bool cameByMove)
    {
        GrainClass grainClass = classes.Find(context.GrainId.Type)!;
        var grain = new Activation(context, grainClass, link.Lease.Calls(grainClass.ActorType))
        {
            CameByMove = cameByMove,
            CameIn = link.RolloutOf(grainClass),
            StrayedIn = StrayedIn(grainClass, context.GrainId),
            FoundSiloClosed = link.IsClosed,
        };

        context.ObservableLifecycle.AddMigrationParticipant(grain);
        activations.Add(context, grain);
    }

    private ulong? StrayedIn(GrainClass grainClass, GrainId grain)
    {
        if (link.Snapshot?.ActorType(grainClass.ActorType) is not { } type)
        {
            return null;
        }

        bool isOfferedHere = type.FindBest(grain.Key.ToString()!).Any(offer => offer.Silo.SiloId == record.Id);
        return isOfferedHere ? null : link.RolloutOf(grainClass);
    }
}
