using System.Net;
using Grpc.Core;

namespace Quark.Version.Client;

/// <summary>The token that goes with each call.</summary>
internal sealed class BearerToken
{
    private readonly string? file;
    private volatile string? token;

    public BearerToken(TrackerOptions options)
    {
        if (options is { Token: null, TokenFile: not null })
        {
            file = options.TokenFile;
            token = Read(file);
        }
        else if ((options.Token ?? TrackerOptions.Variable("QVT_TOKEN")) is { } text)
        {
            token = Check(text.Trim());
        }

        if (token is not null && !options.AllowsPlainToken)
        {
            RefusePlainText(Channels.ParseEndpoints(options));
        }
    }

    public Metadata Headers()
    {
        try
        {
            if (file is not null)
            {
                token = Read(file);
            }
        }
        catch (ArgumentException)
        {
            // Somebody is replacing the file. The last token serves until the new one is there.
        }
        return token is null ? [] : [new("authorization", $"Bearer {token}")];
    }

    private static void RefusePlainText(Uri[] endpoints)
    {
        if (Array.Find(endpoints, url => url.Scheme != Uri.UriSchemeHttps && !IsLoopback(url)) is { } exposed)
        {
            throw new ArgumentException(
                $"The token would go to {exposed.Host}:{exposed.Port} without TLS; "
                    + "use https://, or allow plain text with QVT_CLIENT_TLS=false"
            );
        }
    }

    // Only the text counts, so that a change in DNS stops no client.
    private static bool IsLoopback(Uri endpoint)
    {
        if (IPAddress.TryParse(endpoint.IdnHost, out IPAddress? ip))
        {
            return IPAddress.IsLoopback(ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip);
        }
        return endpoint.IdnHost == "localhost";
    }

    private static string Read(string file) =>
        OptionFile.Read(nameof(TrackerOptions.TokenFile), file, path =>
            Check(File.ReadLines(path).FirstOrDefault("").Trim())
        );

    private static string Check(string text)
    {
        bool isOneWord = text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');
        if (!isOneWord)
        {
            throw new ArgumentException("Token must be one word of printable ASCII, as `qvtctl token new` prints it");
        }
        return text;
    }
}
