using Quark.Version.V1;

namespace Quark.Version.Orleans;

/// <summary>Tells the application the state of its silo.</summary>
internal sealed class QuarkSilo(TrackerLink link, SiloChoice choice, GrainClasses classes, ILocalSiloDetails local)
    : IQuarkSilo
{
    public bool IsConnected => link.IsConnected;

    public SiloState State =>
        link switch
        {
            { IsStopping: true } => SiloState.Stopping,
            { HasStarted: false } => SiloState.Starting,
            { IsDraining: true } => SiloState.Draining,
            _ when classes.All.Any(IsRolledBack) => SiloState.RolledBack,
            { Own.Scheduling: Scheduling.Staged } => SiloState.Staged,
            { Own.Scheduling: Scheduling.Cordoned } => SiloState.Cordoned,
            _ => SiloState.Serving,
        };

    private bool IsRolledBack(GrainClass grainClass) =>
        choice.IsRolledBack(GrainType.Create(grainClass.ActorType), local.SiloAddress);
}
