using System.Net;
using System.Net.Sockets;

namespace Upgrade;

/// <summary>Where the programs are, and where they may listen.</summary>
public static class Places
{
    // This program is in build/dotnet/bin/PROJECT/CONFIGURATION.
    private static readonly DirectoryInfo Own = new(AppContext.BaseDirectory);

    // Linux gives out ports from 32768 on.
    // Below, no connection takes a port before its server starts, or while it restarts.
    private static int lastPort = Random.Shared.Next(12000, 30000);

    public static string Root { get; } = Path.GetFullPath("../../../../..", Own.FullName);

    public static string Program(string name) =>
        Path.Combine(
            Environment.GetEnvironmentVariable("QVT_BIN_DIR") ?? Path.Combine(Root, "build/release/bin"),
            name
        );

    public static string Assembly(string project, string name) =>
        Path.GetFullPath($"../../{project}/{Own.Name}/{name}.dll", Own.FullName);

    public static int FreePort()
    {
        while (true)
        {
            int port = Interlocked.Increment(ref lastPort);
            try
            {
                using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
                return port;
            }
            catch (SocketException error) when (error.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                // The next one may be free.
            }
        }
    }
}
