namespace Quark.Version.Orleans;

/// <summary>
/// This silo's part in drains and rollouts. It is a service of the silo's host.
/// It reads only memory, so you may ask often.
/// </summary>
public interface IQuarkSilo
{
    /// <summary>While no tracker answers, this follows the last snapshot.</summary>
    SiloState State { get; }

    /// <summary>Whether a tracker accepts the silo's heartbeats and tells it of changes.</summary>
    bool IsConnected { get; }
}

/// <summary>What a silo does now.</summary>
public enum SiloState
{
    /// <summary>The option <see cref="QuarkVersionOptions.Enabled"/> is false.</summary>
    Disabled,

    /// <summary>The silo has not finished its start.</summary>
    Starting,

    /// <summary>The silo takes grains.</summary>
    Serving,

    /// <summary>The silo keeps its grains, and gets no new ones.</summary>
    Cordoned,

    /// <summary>The silo gets no grains until an operator uncordons it.</summary>
    Staged,

    /// <summary>
    /// The silo's build or its version of a grain type was rolled back, and other silos can take these grains.
    /// </summary>
    RolledBack,

    /// <summary>The tracker has told the silo to give its grains away. The silo may be empty already.</summary>
    Draining,

    /// <summary>The host stops.</summary>
    Stopping,
}
