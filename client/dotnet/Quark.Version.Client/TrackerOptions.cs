namespace Quark.Version.Client;

/// <summary>
/// Where the trackers are, and what a client shows them. The defaults come from the variables of qvtctl.
/// </summary>
public class TrackerOptions
{
    /// <summary>
    /// The gRPC addresses, with commas between them: <c>http://HOST:PORT</c>, <c>https://HOST:PORT</c>,
    /// <c>dns:///HOST:PORT</c> or <c>HOST:PORT</c>. Each may stand for several trackers. Default: QVT_ENDPOINTS.
    /// </summary>
    public string? Endpoints { get; set; } = Variable("QVT_ENDPOINTS");

    /// <summary>The tracker's name for the cluster.</summary>
    public string Cluster { get; set; } = "default";

    /// <summary>The token. If neither this nor <see cref="TokenFile"/> is set, the client takes QVT_TOKEN.</summary>
    public string? Token { get; set; }

    /// <summary>
    /// A file whose first line is the token. The client reads it for each call. Default: QVT_TOKEN_FILE.
    /// </summary>
    public string? TokenFile { get; set; } = Variable("QVT_TOKEN_FILE");

    /// <summary>
    /// Whether <c>HOST:PORT</c> means TLS. Every other TLS option turns it on too. Default: QVT_CLIENT_TLS.
    /// </summary>
    public bool Tls { get; set; } =
        TlsVariable("QVT_CLIENT_TLS")?.ToLowerInvariant() switch
        {
            null or "false" or "0" or "no" or "off" => false,
            "true" or "1" or "yes" or "on" => true,
            var other => throw new ArgumentException($"QVT_CLIENT_TLS is \"{other}\"; it must be true or false"),
        };

    /// <summary>
    /// A PEM file of authorities to trust in place of those of the system. Default: QVT_CLIENT_TLS_CA.
    /// </summary>
    public string? TlsCa { get; set; } = TlsVariable("QVT_CLIENT_TLS_CA");

    /// <summary>A PEM file with the client's certificate and its chain. Default: QVT_CLIENT_TLS_CERT.</summary>
    public string? TlsCert { get; set; } = TlsVariable("QVT_CLIENT_TLS_CERT");

    /// <summary>A PEM file with the key of <see cref="TlsCert"/>. Default: QVT_CLIENT_TLS_KEY.</summary>
    public string? TlsKey { get; set; } = TlsVariable("QVT_CLIENT_TLS_KEY");

    /// <summary>
    /// The name in the tracker's certificate, if it is not the host. Default: QVT_CLIENT_TLS_SERVER_NAME.
    /// </summary>
    public string? TlsServerName { get; set; } = TlsVariable("QVT_CLIENT_TLS_SERVER_NAME");

    /// <summary>
    /// How long the trackers may take to answer one call.
    /// After a third of it at the latest, the client also asks the next tracker.
    /// </summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Checks the numbers and times. <see cref="TrackerClient"/> calls this, and checks addresses and files.
    /// </summary>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public virtual void Validate() => CheckTime(nameof(CallTimeout), CallTimeout);

    /// <summary>Throws unless the time is above zero and at most an hour.</summary>
    protected static void CheckTime(string option, TimeSpan time)
    {
        if (time <= TimeSpan.Zero || time > TimeSpan.FromHours(1))
        {
            throw new ArgumentException($"{option} is {time}; it must be above zero and at most an hour");
        }
    }

    internal static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name)?.Trim() is { Length: > 0 } value ? value : null;

    // An empty value is refused later. If it meant "no TLS", a slip in a deployment would send the token in the clear.
    private static string? TlsVariable(string name) => Environment.GetEnvironmentVariable(name)?.Trim();
}
