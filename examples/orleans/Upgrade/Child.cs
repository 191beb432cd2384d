using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Upgrade;

/// <summary>A process and what it printed. Disposing kills it.</summary>
public sealed class Child : IDisposable
{
    public const int Sigint = 2;
    public const int Sigterm = 15;

    private readonly ConcurrentQueue<string> lines = new();
    private readonly Process process;
    private readonly Task reading;

    public Child(string program, params string[] arguments)
    {
        // A program that asks a question must not wait for an answer.
        using var noInput = File.OpenNullHandle();
        var start = new ProcessStartInfo(program, arguments)
        {
            StandardInputHandle = noInput,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // qvtctl must act as it does for an operator, also in a CI job.
        start.Environment.Remove("CI");
        process = Process.Start(start)!;
        reading = Task.WhenAll(ReadAsync(process.StandardOutput), ReadAsync(process.StandardError));
    }

    public string Output => string.Join('\n', lines);

    /// <summary>Runs a program to its end, and returns what it printed. Throws if it fails.</summary>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var child = new Child(program, arguments);
        await child.EndsWellAsync();
        return child.Output;
    }

    /// <summary>Waits until the process has printed the text.</summary>
    public async Task SaysAsync(string text)
    {
        await Wait.Until(
            () => reading.IsCompleted || Output.Contains(text),
            $"\"{text}\" from {process.StartInfo.FileName}"
        );
        if (!Output.Contains(text))
        {
            throw Fault($"ended before it said \"{text}\"");
        }
    }

    public void Send(int signal)
    {
        if (process.HasExited || Signal(process.Id, signal) != 0)
        {
            throw Fault("had ended by itself");
        }
    }

    /// <summary>Sends the signal, and waits for the exit code 0.</summary>
    public Task TerminateAsync(int signal = Sigterm)
    {
        Send(signal);
        return EndsWellAsync();
    }

    public void Dispose()
    {
        process.Kill();
        process.WaitForExit();
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int pid, int signal);

    private async Task ReadAsync(StreamReader output)
    {
        while (await output.ReadLineAsync() is { } line)
        {
            lines.Enqueue(line);
        }
    }

    private async Task EndsWellAsync()
    {
        await Task.WhenAll(process.WaitForExitAsync(), reading).WaitAsync(Wait.Patience);
        if (process.ExitCode != 0)
        {
            throw Fault($"ended with {process.ExitCode}");
        }
    }

    private InvalidOperationException Fault(string what)
    {
        string command = $"{process.StartInfo.FileName} {string.Join(' ', process.StartInfo.ArgumentList)}";
        return new($"{command} {what}:\n{string.Join('\n', lines.TakeLast(40))}");
    }
}
