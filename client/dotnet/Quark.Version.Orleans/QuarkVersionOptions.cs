namespace Quark.Version.Orleans;

/// <summary>
/// How an Orleans silo uses the tracker.
/// The silo reads the section <c>QuarkVersions</c> of its configuration first, and then runs your code.
/// </summary>
public sealed class QuarkVersionOptions : TrackerOptions
{
    /// <summary>
    /// If false, the silo runs as it would without the package. It needs no tracker, and it stops without a drain.
    /// </summary>
    public bool Enabled { get; set; } = true;

    /// <summary>
    /// Lets the silo start with Orleans' default grain directory. Whenever a silo stops, that directory deactivates
    /// grains on the other silos, which lose their unsaved state. A directory that you register still applies.
    /// </summary>
    public bool KeepDefaultDirectory { get; set; }

    /// <summary>
    /// The silo's id in the tracker. No other running silo may have it. Default: Orleans' <c>SiloName</c>.
    /// </summary>
    public string? SiloId { get; set; }

    /// <summary>
    /// The name of the silos that are deployed together and replace each other.
    /// Each new build of a service gets a rollout. Default: QVT_SERVICE.
    /// </summary>
    public string? Service { get; set; }

    /// <summary>
    /// The name of the service's build, such as a commit. The silo appends QVT_BUILD.
    /// If both are missing, it takes a hash of its assemblies.
    /// </summary>
    public string? Build { get; set; }

    /// <summary>
    /// The port at which this process serves HTTP to users. The silo then offers the type <c>SERVICE-web</c> for
    /// <c>qvtctl route haproxy</c>. 0 says that the host's web server has no users, so the silo does not warn of it.
    /// </summary>
    public int? WebPort { get; set; }

    /// <summary>The version of all grain classes. Default: each class has the version of its assembly.</summary>
    public string? Version { get; set; }

    /// <summary>Which version of its assembly a grain class has, unless <see cref="Version"/> is set.</summary>
    public VersionSource VersionSource { get; set; }

    /// <summary>Labels for the silo's record.</summary>
    public IDictionary<string, string> Labels { get; } = new Dictionary<string, string>();

    /// <summary>How long the tracker waits for a heartbeat before it takes the silo for dead: 2 s to 10 min.</summary>
    public TimeSpan LeaseTime { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>Which active grains of this silo a rollout moves.</summary>
    public RolloutMoves RolloutMoves { get; set; }

    /// <summary>
    /// Overrides <see cref="RolloutMoves"/> for grain types, by their names in the tracker: <c>hello</c> for
    /// <c>HelloGrain</c>.
    /// </summary>
    public IDictionary<string, RolloutMoves> RolloutMovesByType { get; } = new Dictionary<string, RolloutMoves>();

    /// <summary>How many grains may be on their way out of this silo at once.</summary>
    public int MovesAtOnce { get; set; } = 64;

    /// <summary>How long a move waits until the grain is idle, and then how long the move itself may take.</summary>
    public TimeSpan MoveTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a stopping silo may move grains. The package adds this time to the host's <c>ShutdownTimeout</c>.
    /// </summary>
    /// <remarks>So the drain does not use up the time that Orleans needs to stop.</remarks>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// How long a stopping silo still passes calls and answers on when it is empty.
    /// It should outlast your longest call.
    /// </summary>
    public TimeSpan StopGrace { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Faster calls are reported as if they took this long. A new process compiles its code while it serves, and a few
    /// milliseconds of that would make a good version look slower than the old one.
    /// </summary>
    public TimeSpan FastEnough { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A grain call that still runs after this time counts as failed, and a rollback gives it up.
    /// It should outlast your longest call.
    /// </summary>
    public TimeSpan HangTime { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether an exception of a grain call speaks against the version. Default: each one does.
    /// The package does not ask about a cancellation if the caller has cancelled the call, or if the grain is leaving.
    /// </summary>
    public Func<Exception, bool> IsFailure { get; set; } = _ => true;

    /// <inheritdoc/>
    public override void Validate()
    {
        base.Validate();

        CheckTime(nameof(MoveTimeout), MoveTimeout);
        CheckTime(nameof(DrainTime), DrainTime);
        CheckTime(nameof(StopGrace), StopGrace);
        CheckTime(nameof(FastEnough), FastEnough);
        CheckTime(nameof(HangTime), HangTime);
        if (LeaseTime < TimeSpan.FromSeconds(2) || LeaseTime > TimeSpan.FromMinutes(10))
        {
            throw new ArgumentException($"LeaseTime is {LeaseTime}; it must be 2 seconds to 10 minutes");
        }

        if (!RolloutMovesByType.Values.Append(RolloutMoves).All(Enum.IsDefined))
        {
            throw new ArgumentException("RolloutMoves and the values of RolloutMovesByType must be Safe, None or All");
        }
        if (MovesAtOnce < 1)
        {
            throw new ArgumentException($"MovesAtOnce is {MovesAtOnce}; it must be at least 1");
        }

        if (WebPort is < 0 or > ushort.MaxValue)
        {
            throw new ArgumentException($"WebPort is {WebPort}; it must be 0 to 65535");
        }
        if (HasWebPort && BuildName.WithVariables(Service, Build).Service.Length == 0)
        {
            throw new ArgumentException("WebPort needs a service; set the option Service or QVT_SERVICE");
        }

        if (!Enum.IsDefined(VersionSource))
        {
            throw new ArgumentException(
                $"VersionSource is {VersionSource}; it must be Assembly, Informational or File"
            );
        }
        if (Version is not null && !ActorVersion.TryParse(Version, out _))
        {
            throw new ArgumentException($"Version is \"{Version}\"; it must be a version such as 2.1.0");
        }
    }

    internal bool HasWebPort => WebPort > 0;

    internal RolloutMoves RolloutMovesOf(string actorType) =>
        RolloutMovesByType.TryGetValue(actorType, out RolloutMoves moves) ? moves : RolloutMoves;
}
