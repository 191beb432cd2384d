using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quark.Version.Orleans;

/// <summary>
/// Hears a failure that Orleans tells only its log. A part of Orleans gets its logger from this factory, which passes
/// each entry on to the application's logger. So the log level and the logging library do not matter. An
/// <see cref="ILoggerProvider"/> would not do, because <c>ClearProviders</c> removes it.
///
/// The names of Orleans' parts and events are not public. If Orleans changes them, the silo runs on and warns.
/// </summary>
internal abstract class LogListener(IServiceProvider services, string eventName) : ILoggerFactory
{
    private readonly ILoggerFactory application = services.GetRequiredService<ILoggerFactory>();

    /// <summary>The package's parts need Orleans' parts, so a listener asks for them only when it hears.</summary>
    protected IServiceProvider Services => services;

    public ILogger CreateLogger(string categoryName)
    {
        ILogger logger = application.CreateLogger(categoryName);
        if (!services.IsOn())
        {
            return logger;
        }
        return new ListeningLogger(this, eventName, logger);
    }

    public void AddProvider(ILoggerProvider provider) => application.AddProvider(provider);

    public void Dispose() { }

    /// <summary>An event has the name of the private method that logs it.</summary>
    protected static bool HasEvent(Type? part, string name) =>
        part?.GetMember(name, BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance).Length > 0;

    protected static bool HasConstructorWith(Type? part, params Type[] parameters)
    {
        return part is not null && part.GetConstructors().Any(TakesAll);

        bool TakesAll(ConstructorInfo constructor) =>
            !parameters.Except(constructor.GetParameters().Select(each => each.ParameterType)).Any();
    }

    /// <summary>Runs on the thread that logs the event, before Orleans goes on.</summary>
    protected abstract void Hear(Exception error, IEnumerable<KeyValuePair<string, object?>> values);

    private sealed class ListeningLogger(LogListener listener, string eventName, ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) =>
            logLevel is LogLevel.Warning or LogLevel.Error || inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (inner.IsEnabled(logLevel))
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
            if (eventId.Name != eventName || exception is null)
            {
                return;
            }

            try
            {
                listener.Hear(exception, state as IEnumerable<KeyValuePair<string, object?>> ?? []);
            }
            catch (Exception error)
            {
                // The option IsFailure may throw. If Orleans got that exception, it would close its connection.
                inner.LogWarning(error, "qvt could not count a failure");
            }
        }
    }
}
