using System.Text.RegularExpressions;

namespace Quark.Version.Client;

/// <summary>
/// Where the trackers are, and what a client shows them. The defaults come from the variables of qvtctl.
/// </summary>
public partial class TrackerOptions
{
    private const string ClusterVariable = "QVT_CLUSTER";

    private readonly string? clusterOfEnvironment = Variable(ClusterVariable);

    /// <summary>
    /// The gRPC addresses, with commas between them: <c>http://HOST:PORT</c>, <c>https://HOST:PORT</c>,
    /// <c>dns:///HOST:PORT</c> or <c>HOST:PORT</c>. Each may stand for several trackers. Default: QVT_ENDPOINTS.
    /// </summary>
    public string? Endpoints { get; set; } = Variable("QVT_ENDPOINTS");

    /// <summary>
    /// The tracker's name for the cluster. If it is not set or empty: QVT_CLUSTER, or else <c>default</c>.
    /// </summary>
    public string Cluster
    {
        get => string.IsNullOrEmpty(field) ? clusterOfEnvironment ?? "default" : field;
        set;
    }

    /// <summary>
    /// The token. If neither this nor <see cref="TokenFile"/> is set, the client takes QVT_TOKEN. With a token, each
    /// endpoint without TLS must be <c>localhost</c> or a loopback address, unless QVT_CLIENT_TLS is false.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// A file whose first line is the token. The client reads it for each call. Default: QVT_TOKEN_FILE.
    /// </summary>
    public string? TokenFile { get; set; } = Variable("QVT_TOKEN_FILE");

    /// <summary>
    /// Whether <c>HOST:PORT</c> means TLS. Every other TLS option turns it on too. Default: QVT_CLIENT_TLS.
    /// </summary>
    public bool Tls { get; set; } = ReadTlsSwitch() == true;

    /// <summary>
    /// A PEM file of authorities to trust in place of those of the system. Default: QVT_CLIENT_TLS_CA.
    /// </summary>
    public string? TlsCa { get; set; } = Variable("QVT_CLIENT_TLS_CA");

    /// <summary>A PEM file with the client's certificate and its chain. Default: QVT_CLIENT_TLS_CERT.</summary>
    public string? TlsCert { get; set; } = Variable("QVT_CLIENT_TLS_CERT");

    /// <summary>A PEM file with the key of <see cref="TlsCert"/>. Default: QVT_CLIENT_TLS_KEY.</summary>
    public string? TlsKey { get; set; } = Variable("QVT_CLIENT_TLS_KEY");

    /// <summary>
    /// The name in the tracker's certificate, if it is not the host. Default: QVT_CLIENT_TLS_SERVER_NAME.
    /// </summary>
    public string? TlsServerName { get; set; } = Variable("QVT_CLIENT_TLS_SERVER_NAME");

    /// <summary>
    /// How long the trackers may take to answer one call.
    /// After a third of it at the latest, the client also asks the next tracker.
    /// </summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Whether a token may go to another machine without TLS.</summary>
    internal bool AllowsPlainToken { get; } = ReadTlsSwitch() == false;

    /// <summary>
    /// Checks names, numbers and times. <see cref="TrackerClient"/> calls this, and checks addresses and files.
    /// </summary>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public virtual void Validate()
    {
        CheckTime(nameof(CallTimeout), CallTimeout);

        // The tracker checks the name too, but a silo also starts while no tracker answers.
        if (!ClusterForm().IsMatch(Cluster) || Cluster is "." or "..")
        {
            string source = Cluster == clusterOfEnvironment ? ClusterVariable : nameof(Cluster);
            throw new ArgumentException(
                $"{source} is \"{Cluster}\"; a cluster's name is 1 to 64 of A-Z a-z 0-9 . _ -, not . or .."
            );
        }
    }

    /// <summary>Throws unless the time is above zero and at most an hour.</summary>
    protected static void CheckTime(string option, TimeSpan time)
    {
        if (time <= TimeSpan.Zero || time > TimeSpan.FromHours(1))
        {
            throw new ArgumentException($"{option} is {time}; it must be above zero and at most an hour");
        }
    }

    /// <summary>Null if the variable is not set, or if nothing is left of it without blanks and quotes.</summary>
    internal static string? Variable(string name) => TrimmedVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>Null if QVT_CLIENT_TLS is not set.</summary>
    private static bool? ReadTlsSwitch() =>
        Variable("QVT_CLIENT_TLS")?.ToLowerInvariant() switch
        {
            null => null,
            "false" or "0" or "no" or "off" => false,
            "true" or "1" or "yes" or "on" => true,
            var other => throw new ArgumentException($"QVT_CLIENT_TLS is \"{other}\"; it must be true or false"),
        };

    // Docker's --env-file leaves the quotes around a value. libqvt and qvtctl remove them too.
    private static string? TrimmedVariable(string name)
    {
        string? value = Environment.GetEnvironmentVariable(name)?.Trim();
        if (value is ['"' or '\'', _, ..] && value.IndexOf(value[0], 1) == value.Length - 1)
        {
            return value[1..^1].Trim();
        }
        return value;
    }

    [GeneratedRegex(@"^[A-Za-z0-9._-]{1,64}\z")]
    private static partial Regex ClusterForm();
}
