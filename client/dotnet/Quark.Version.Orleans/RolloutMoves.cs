namespace Quark.Version.Orleans;

/// <summary>Which active grains a rollout or an overflow moves to their version. Drains and rollbacks move grains with each value.</summary>
public enum RolloutMoves
{
    /// <summary>All but those that would lose a timer or an observer.</summary>
    Safe,

    /// <summary>None. The rollout places only new activations.</summary>
    None,

    /// <summary>All. This is for grains that restore their timers and observers.</summary>
    All,
}
