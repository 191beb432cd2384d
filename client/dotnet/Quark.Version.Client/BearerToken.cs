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
