using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quark.Version.Orleans;

/// <summary>Tells <see cref="UnreadableRequests"/> of each request that a connection of the silo cannot read.</summary>
internal sealed class ConnectionListener(IServiceProvider services) : LogListener(services, EventName)
{
    private const string EventName = "LogErrorExceptionReadingMessage";

    private static readonly Type? Connection = Type.GetType("Orleans.Runtime.Messaging.Connection, Orleans.Core");
    private static readonly Type? Message = Type.GetType("Orleans.Runtime.Message, Orleans.Core");
    private static readonly PropertyInfo? Direction = Message?.GetProperty("Direction");
    private static readonly PropertyInfo? TargetGrain = Message?.GetProperty("TargetGrain");

    /// <summary>Orleans has taken its logger from this class. It does so while the silo starts.</summary>
    public bool IsListening { get; private set; }

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<ConnectionListener>();
        if (!HasEvent(Connection, EventName) || Direction is null || TargetGrain is null)
        {
            return;
        }

        Type service = typeof(ILogger<>).MakeGenericType(Connection!);
        services.AddSingleton(service, provider => provider.GetRequiredService<ConnectionListener>().MakeLogger());
    }

    protected override void Hear(Exception error, IEnumerable<KeyValuePair<string, object?>> values)
    {
        if (values.Select(each => each.Value).FirstOrDefault(Message!.IsInstanceOfType) is not { } message)
        {
            return;
        }

        bool isRequest = $"{Direction!.GetValue(message)}" is "Request" or "OneWay";
        if (isRequest && TargetGrain!.GetValue(message) is GrainId { IsDefault: false } target)
        {
            Services.GetRequiredService<UnreadableRequests>().NoteReceived(target, error);
        }
    }

    private object MakeLogger()
    {
        IsListening = true;
        return ActivatorUtilities.CreateInstance(Services, typeof(Logger<>).MakeGenericType(Connection!), this);
    }
}
