using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// Counts the exceptions in the callbacks of a <c>JournaledGrain</c>, such as <c>Apply</c>. Orleans logs them and goes
/// on, so the grain's call succeeds with a wrong state.
///
/// The replay of stored events does not count. An old event may throw on both builds, but a rollout restarts grains
/// only on the new one.
/// </summary>
internal sealed class JournalListener(IServiceProvider services) : LogListener(services, EventName)
{
    private const string EventName = "LogWarningCaughtUserCodeException";

    // Only applications with journals have this assembly. Of these two types, only the interface is public.
    private static readonly Type? ProtocolInterface = Type.GetType(
        "Orleans.EventSourcing.ILogConsistencyProtocolServices, Orleans.EventSourcing"
    );

    private static readonly Type? Protocol = Type.GetType(
        "Orleans.Runtime.LogConsistency.ProtocolServices, Orleans.EventSourcing"
    );

    /// <summary>The silo can run journals, but they do not take their loggers from this class.</summary>
    public bool MissesJournals =>
        ProtocolInterface is not null && Services.GetService(FactoryType) is Delegate factory && factory.Target != this;

    // Each journal calls this service once, and logs through the object that it gets.
    private static Type FactoryType => typeof(Factory<,>).MakeGenericType(typeof(IGrainContext), ProtocolInterface!);

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<JournalListener>();
        if (ProtocolInterface is null)
        {
            return;
        }

        bool canListen =
            HasEvent(Protocol, EventName)
            && HasConstructorWith(Protocol, typeof(IGrainContext), typeof(ILoggerFactory));
        if (!canListen || services.Any(IsFactoryOfApplication))
        {
            return;
        }

        MethodInfo make = typeof(JournalListener).GetMethod(nameof(MakeProtocol))!.MakeGenericMethod(ProtocolInterface);
        services.AddSingleton(FactoryType, provider =>
            make.CreateDelegate(FactoryType, provider.GetRequiredService<JournalListener>())
        );
    }

    public TProtocol MakeProtocol<TProtocol>(IGrainContext grain) =>
        (TProtocol)ActivatorUtilities.CreateInstance(Services, Protocol!, grain, this);

    protected override void Hear(Exception error, IEnumerable<KeyValuePair<string, object?>> values)
    {
        if (Services.GetRequiredService<IGrainContextAccessor>().GrainContext is not { } context)
        {
            return;
        }

        Activation? grain = Services.GetRequiredService<Activations>().Find(context);
        if (grain is not { WasActivated: true } || IsReadingStorage())
        {
            return;
        }

        if (Services.GetRequiredService<IOptions<QuarkVersionOptions>>().Value.IsFailure(error))
        {
            Services.GetRequiredService<CallFilter>().CountHiddenFailure(grain);
        }
    }

    private static bool IsFactoryOfApplication(ServiceDescriptor service) =>
        service.ServiceType == FactoryType
        && !service.IsKeyedService
        && service.ImplementationFactory?.Method.Module != Protocol!.Module;

    /// <summary>
    /// If <c>OnActivateAsync</c> does not call its base, Orleans replays the events after the activation. Only the
    /// stack then shows whether the journal reads old events or writes new ones.
    /// </summary>
    private static bool IsReadingStorage()
    {
        // The compiler turns an async method into a type with a name such as "<ReadAsync>d__14".
        string? innermost = new StackTrace()
            .GetFrames()
            .Select(frame => frame.GetMethod()?.DeclaringType?.Name)
            .FirstOrDefault(name => name?.Contains(">d__", StringComparison.Ordinal) == true);
        return innermost?.StartsWith("<ReadAsync>", StringComparison.Ordinal) == true;
    }
}
