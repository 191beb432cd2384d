namespace Quark.Version.Orleans;

/// <summary>
/// Which active grains a rollout or an overflow moves to their version.
/// Drains and rollbacks move grains with each value.
/// </summary>
public enum RolloutMoves
{
    /// <summary>
    /// Those that lose nothing move with their share.
    /// Those that would lose fields, timers or observers wait for the last step or the drain.
    /// </summary>
    Safe,

    /// <summary>None. The rollout places only new activations, and stateless workers keep their calls.</summary>
    None,

    /// <summary>
    /// All. This is for grains that load their fields from a database, and restore their timers and observers.
    /// </summary>
    All,
}
