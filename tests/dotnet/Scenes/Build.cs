using Quark.Version.Orleans;

namespace Tests.Scenes;

/// <summary>What is wrong with a build.</summary>
public enum Fault
{
    None,

    /// <summary><c>Open</c> and <c>Use</c> throw. Their callers only pass the exception on.</summary>
    GrainsThrow,

    /// <summary><c>Open</c> and <c>Use</c> take <see cref="Build.SlowTime"/> longer.</summary>
    GrainsAreSlow,

    WorkersThrow,

    TimersThrow,

    /// <summary><c>OnDeactivateAsync</c> throws.</summary>
    SavesThrow,

    /// <summary>A call filter of the application throws. It was added before the package.</summary>
    FilterThrows,
}

/// <summary>
/// A build of the scenes' application. Its grains get it as a service, so that one process can run two builds.
/// </summary>
public sealed record Build(string Name, Fault Fault = Fault.None)
{
    /// <summary>The guard does not see delays below this time. A busy machine causes shorter ones.</summary>
    public static readonly TimeSpan FastEnough = TimeSpan.FromMilliseconds(500);

    public static readonly TimeSpan SlowTime = 5 * FastEnough;

    public static Build Old => new("old");

    public static Build Unchanged => new("new");

    public int Silos { get; init; } = 1;

    public RolloutMoves Moves { get; init; }

    /// <summary>
    /// Orleans' default directory may activate a grain twice when a silo joins.
    /// That would lose a game, also without a rollout.
    /// </summary>
    public bool HasDefaultDirectory { get; init; }

    /// <summary>Calls <c>UseQuarkVersions</c>.</summary>
    public Action<ISiloBuilder> AddPackage { get; init; } = silo => silo.UseQuarkVersions();

    public static Build With(Fault fault) => new("new", fault);

    public void ThrowIf(Fault fault)
    {
        if (Fault == fault)
        {
            throw new NotSupportedException($"the build {Name} has the fault {fault}");
        }
    }
}

/// <summary>The database that both builds use.</summary>
public sealed class Database
{
    public bool IsDown { get; set; }
}
