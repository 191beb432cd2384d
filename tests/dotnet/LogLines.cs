using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests;

/// <summary>Keeps what the package logs.</summary>
public sealed class LogLines : ConcurrentQueue<string>, ILoggerProvider, ILogger
{
    public Task Shows(string text) => Wait.Until(() => this.Any(line => line.Contains(text)), $"\"{text}\" in the log");

    public ILogger CreateLogger(string categoryName) => categoryName.StartsWith("Quark.") ? this : NullLogger.Instance;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Enqueue(formatter(state, exception));

    public void Dispose() { }
}
