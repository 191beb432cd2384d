using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Tests.Scenes;

/// <summary>
/// Collects what the package logs on one silo, and the warnings of Orleans. It leaves out messages that repeat often.
/// </summary>
public sealed class SceneLog(string silo, ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
{
    private const int MostRepeats = 4;

    private readonly ConcurrentDictionary<string, int> repeatsByFormat = new();

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        var values = state as IEnumerable<KeyValuePair<string, object?>>;
        string format = $"{values?.FirstOrDefault(value => value.Key == "{OriginalFormat}").Value}";
        if (repeatsByFormat.AddOrUpdate(format, 1, (_, repeats) => repeats + 1) <= MostRepeats)
        {
            lines.Enqueue($"{DateTime.UtcNow:HH:mm:ss.f} {silo}: {formatter(state, exception)} {exception?.Message}");
        }
    }

    public void Dispose() { }
}
