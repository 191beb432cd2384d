using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Grpc.Core;
using Grpc.Net.Client;

namespace Quark.Version.Client;

/// <summary>Makes gRPC channels from the addresses and the TLS files of the options.</summary>
internal static partial class Channels
{
    public static Uri[] ParseEndpoints(TrackerOptions options)
    {
        const StringSplitOptions WithoutBlanks = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        string[] texts = options.Endpoints?.Split(',', WithoutBlanks) ?? [];
        if (texts.Length == 0)
        {
            throw new ArgumentException(
                "Endpoints names no tracker; set it or QVT_ENDPOINTS, for example to http://localhost:7070"
            );
        }

        bool hasTlsOption = (options.TlsCa ?? options.TlsCert ?? options.TlsKey ?? options.TlsServerName) is not null;
        bool wantsTls = options.Tls || hasTlsOption;
        return [.. texts.Select(text => ParseAddress(text, wantsTls))];
    }

    /// <summary>The certificates as they are on disk now. A new key always comes with a new certificate.</summary>
    public static string Certificates(TrackerOptions options) =>
        ReadIfSet(nameof(options.TlsCa), options.TlsCa) + ReadIfSet(nameof(options.TlsCert), options.TlsCert);

    private static string ReadIfSet(string option, string? path)
    {
        if (path is null)
        {
            return "";
        }
        return OptionFile.Read(option, path, File.ReadAllText);
    }

    [GeneratedRegex(@"^(?:https?://[^/?#]+/?|(?:dns:///)?(?<bare>[^/?#]+:[0-9]+))$", RegexOptions.IgnoreCase)]
    private static partial Regex AddressForm();

    private static Uri ParseAddress(string text, bool wantsTls)
    {
        if (text == "local")
        {
            throw new ArgumentException(
                "Endpoints or QVT_ENDPOINTS says \"local\", but only libqvt has a tracker inside the process; "
                    + "start qvtd and give its address, such as http://localhost:7070"
            );
        }
        if (text.Contains('@'))
        {
            throw new ArgumentException("Endpoints has a user or a password in an address; use TokenFile instead");
        }

        Match form = AddressForm().Match(text);
        string url = text;
        if (form.Groups["bare"] is { Success: true } bare)
        {
            string scheme = wantsTls ? "https" : "http";
            url = $"{scheme}://{bare.Value}";
        }

        if (!form.Success || !Uri.TryCreate(url, UriKind.Absolute, out Uri? address) || address.Port == 0)
        {
            throw new ArgumentException(
                $"Endpoints has \"{text}\"; "
                    + "an address is http://HOST:PORT, https://HOST:PORT, dns:///HOST:PORT or HOST:PORT"
            );
        }
        if (wantsTls && address.Scheme != Uri.UriSchemeHttps)
        {
            throw new ArgumentException(
                $"Endpoints has \"{text}\", but an option or a QVT_CLIENT_TLS variable asks for TLS; use https://"
            );
        }
        return address;
    }

    public static SslClientAuthenticationOptions ReadTls(TrackerOptions options)
    {
        if ((options.TlsCert is null) != (options.TlsKey is null))
        {
            throw new ArgumentException("TlsCert and TlsKey must be set together");
        }
        if (options.TlsServerName is { } name && Uri.CheckHostName(name) == UriHostNameType.Unknown)
        {
            throw new ArgumentException($"TlsServerName is \"{name}\"; it must be a host name");
        }

        var tls = new SslClientAuthenticationOptions();
        if (options.TlsCa is not null)
        {
            tls.CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            tls.CertificateChainPolicy.CustomTrustStore.AddRange(
                OptionFile.Read(nameof(options.TlsCa), options.TlsCa, ReadCertificates)
            );
        }

        if (options is { TlsCert: { } certificate, TlsKey: { } key })
        {
            var chain = OptionFile.Read(nameof(options.TlsCert), certificate, ReadCertificates);
            var own = OptionFile.Read(nameof(options.TlsKey), key, path =>
                X509Certificate2.CreateFromPemFile(certificate, path)
            );
            tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
        }
        return tls;
    }

    private static X509Certificate2Collection ReadCertificates(string path)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(path);
        if (certificates.Count == 0)
        {
            throw new CryptographicException("It has no PEM certificate.");
        }
        return certificates;
    }

    /// <summary>Makes a channel to one address of an endpoint. Requests and TLS use the name of the endpoint.</summary>
    public static GrpcChannel Open(
        Uri endpoint,
        IPAddress ip,
        SslClientAuthenticationOptions tls,
        TrackerOptions options
    )
    {
        var sockets = new SocketsHttpHandler
        {
            SslOptions = tls,
            UseProxy = false,
            ActivityHeadersPropagator = null, // otherwise HttpClient makes a trace span for each heartbeat
            ConnectTimeout = options.CallTimeout,
            // Without pings, new calls would use a connection to a machine that is gone until TCP gives up.
            KeepAlivePingDelay = TimeSpan.FromSeconds(10),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(5),
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        };

        string host = endpoint.HostNameType == UriHostNameType.IPv6 ? endpoint.Host : endpoint.IdnHost;
        string authority = endpoint.IsDefaultPort ? host : $"{host}:{endpoint.Port}";
        var named = new ServerName(options.TlsServerName ?? authority, sockets);
        return GrpcChannel.ForAddress(
            $"{endpoint.Scheme}://{new IPEndPoint(ip, endpoint.Port)}",
            new GrpcChannelOptions
            {
                HttpHandler = new ProtobufOnly(new ProxyAnswers(named)),
                DisposeHttpClient = true,
                MaxReconnectBackoff = TimeSpan.FromSeconds(1),
                MaxReceiveMessageSize = null, // flags of the tracker limit its messages
            }
        );
    }

    /// <summary>
    /// Grpc.Net.Client would read the messages of any codec as protobuf. An answer with only a status has no messages.
    /// </summary>
    private sealed class ProtobufOnly(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);

            string type = response.Content.Headers.ContentType?.MediaType?.ToLowerInvariant() ?? "";
            bool isOtherCodec =
                type.StartsWith("application/grpc+", StringComparison.Ordinal) && type != "application/grpc+proto";
            if (isOtherCodec && response.IsSuccessStatusCode && !response.Headers.Contains("grpc-status"))
            {
                response.Dispose();
                throw new RpcException(
                    new Status(StatusCode.Internal, "the server's content-type names another codec than protobuf")
                );
            }
            return response;
        }
    }

    /// <summary>
    /// A proxy that has no tracker answers 404 or 5xx without grpc-status, or Unimplemented without a message.
    /// This makes the call Unavailable. By gRPC's table, 404 would mean that the tracker lacks the method.
    /// </summary>
    private sealed class ProxyAnswers(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        private const long Http2Cancel = 8;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            HttpResponseMessage response;
            try
            {
                response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception error) when (error.GetBaseException() is HttpProtocolException { ErrorCode: Http2Cancel })
            {
                // If HAProxy answers before the request has ended, it resets the stream. .NET may then drop the answer.
                throw new RpcException(new Status(StatusCode.Unavailable, "the server reset the stream with CANCEL"));
            }

            if (DescribeProxyAnswer(response) is not string answer)
            {
                return response;
            }

            response.Dispose();
            throw new RpcException(new Status(StatusCode.Unavailable, $"the server answered with {answer}"));
        }

        /// <summary>Returns null unless the answer shows a proxy that has no tracker.</summary>
        private static string? DescribeProxyAnswer(HttpResponseMessage response)
        {
            if (!response.Headers.TryGetValues("grpc-status", out var statuses))
            {
                int code = (int)response.StatusCode;
                return code is 404 or (>= 500 and < 600) ? $"HTTP status {code}" : null;
            }

            bool hasMessage =
                response.Headers.TryGetValues("grpc-message", out var texts) && texts.Any(text => text.Length > 0);
            if (statuses.Contains("12") && !hasMessage)
            {
                return "grpc-status 12 and no message, as a proxy without a route does";
            }
            return null;
        }
    }

    /// <summary>.NET compares the certificate with the Host of the request.</summary>
    private sealed class ServerName(string name, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            request.Headers.Host = name;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
