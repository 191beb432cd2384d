using System.Net;
using System.Net.Sockets;

namespace Tests;

/// <summary>A real HAProxy with one port on loopback.</summary>
public sealed class Haproxy : IDisposable
{
    private Child? process;

    public int Port { get; } = Places.FreePort();

    /// <summary>
    /// The mode is <c>tcp</c>, or <c>http</c> for HTTP/2. The rules are lines of a <c>listen</c> section.
    /// </summary>
    public Task StartAsync(string folder, string mode, params string[] rules)
    {
        string protocol = mode == "http" ? "proto h2" : "";
        string path = $"{folder}/haproxy-{Port}.cfg";
        File.WriteAllText(
            path,
            $"""
            global
                maxconn 100
            listen trackers
                mode {mode}
                timeout connect 5s
                timeout client 1m
                timeout server 1m
                bind 127.0.0.1:{Port} {protocol}
                default-server inter 200ms fall 1 {protocol}
                {string.Join('\n', rules)}

            """
        );

        // Debian installs it in a folder that only root has in PATH.
        process = new Child(
            "env",
            $"PATH={Environment.GetEnvironmentVariable("PATH")}:/usr/sbin",
            "haproxy",
            "-db",
            "-f",
            path
        );
        return Wait.Until(ListensAsync);
    }

    public void Dispose() => process?.Dispose();

    private async Task<bool> ListensAsync()
    {
        using var probe = new TcpClient();
        await probe.ConnectAsync(IPAddress.Loopback, Port).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return probe.Connected;
    }
}
