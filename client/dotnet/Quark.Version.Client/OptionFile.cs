using System.Security.Cryptography;

namespace Quark.Version.Client;

internal static class OptionFile
{
    /// <summary>
    /// Reads the file that an option names. If there is none, the error hides the path: it may be a secret.
    /// </summary>
    public static T Read<T>(string option, string path, Func<string, T> read)
    {
        if (!File.Exists(path))
        {
            throw new ArgumentException($"{option} names no file that exists");
        }

        try
        {
            return read(path);
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new ArgumentException($"{option} names a file that cannot be used. {error.Message}", error);
        }
    }
}
