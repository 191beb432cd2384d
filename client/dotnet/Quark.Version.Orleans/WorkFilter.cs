using System.Collections;
using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace Quark.Version.Orleans;

/// <summary>
/// Reads a grain's enumerations, transactions and observers from its calls, and notes them in its
/// <see cref="RunningWork"/>.
/// It must run inside <see cref="CallFilter"/>, so that a grain is not idle between the end of a call and the note.
/// It knows transactions only by their public names, so that applications need no package for them.
/// </summary>
internal sealed class WorkFilter(Activations activations, IOptions<SiloMessagingOptions> messaging)
    : IIncomingGrainCallFilter,
        IOutgoingGrainCallFilter
{
    private const string Resource = "Orleans.Transactions.Abstractions.ITransactionalResourceExtension";
    private const string Manager = "Orleans.Transactions.Abstractions.ITransactionManagerExtension";

    private readonly ConcurrentDictionary<Type, (Step Step, bool TakesObserver)> methods = new();

    private enum Step
    {
        None,
        Enumerate,
        Transact,
        EndTransaction,
    }

    // Orleans drops an enumerator at most this long after its last call.
    // By default, a transaction loses its locks much earlier.
    private TimeSpan Lifetime => 2 * messaging.Value.ResponseTimeout;

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (activations.Find(context.TargetContext)?.Work is not { } work)
        {
            return context.Invoke();
        }

        var (step, takesObserver) = methods.GetOrAdd(
            context.Request.GetType(),
            static (_, request) => (StepOf(request), TakesObserver(request)),
            context.Request
        );
        work.HasObservers |= takesObserver;
        work.UsesSessions |= step != Step.None;

        return step switch
        {
            Step.Enumerate => EnumerateAsync(context, work),
            Step.Transact => TransactAsync(context, work),
            Step.EndTransaction => EndTransactionAsync(context, work),
            _ => context.Invoke(),
        };
    }

    /// <summary>
    /// A state that was only read never hears how its transaction ended.
    /// Its part ends when it says that it is prepared.
    /// </summary>
    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context is not { MethodName: "Prepared", InterfaceName: Manager, SourceContext: { } source })
        {
            return context.Invoke();
        }

        if (activations.Find(source) is { } grain && context.Request.GetArgument(1) is Guid id)
        {
            var session = new Session(id, Read(context.Request.GetArgument(3), "Name") as string);
            grain.Work.Close(session, unlessWritten: true);
            source.Scheduler.QueueAction(grain.LeaveIfIdle);
        }
        return context.Invoke();
    }

    private static Step StepOf(IInvokable request) =>
        (request.GetInterfaceType().FullName, request.GetMethodName()) switch
        {
            (Resource, "CommitReadOnly" or "Confirm" or "Cancel" or "Abort") or (Manager, "PrepareAndCommit") =>
                Step.EndTransaction,
            _ when request.GetInterfaceType() == typeof(IAsyncEnumerableGrainExtension) => Step.Enumerate,
            _ when request.GetType().GetProperty("TransactionInfo") is not null => Step.Transact,
            _ => Step.None,
        };

    private static bool TakesObserver(IInvokable request) =>
        request.GetMethod() is { } method && GrainClass.TakesObserver(method);

    private static object? Read(object? owner, string name) =>
        owner?.GetType().GetProperty(name)?.GetValue(owner) ?? owner?.GetType().GetField(name)?.GetValue(owner);

    private static async Task EndTransactionAsync(IIncomingGrainCallContext call, RunningWork work)
    {
        await call.Invoke();
        if (call.Request.GetArgument(1) is Guid id)
        {
            work.Close(new(id, call.Request.GetArgument(0) as string));
        }
    }

    private async Task EnumerateAsync(IIncomingGrainCallContext call, RunningWork work)
    {
        await call.Invoke();
        var session = new Session(call.Request.GetArgument(0) as Guid? ?? default);
        if (call.Result is (EnumerationResult.Heartbeat or EnumerationResult.Element or EnumerationResult.Batch, _))
        {
            work.Open(session, Lifetime);
        }
        else
        {
            work.Close(session);
        }
    }

    private async Task TransactAsync(IIncomingGrainCallContext call, RunningWork work)
    {
        // A call that brings no transaction starts its own, and ends it before it returns.
        object? joined = Read(Read(call.Request, "TransactionInfo"), "TransactionId");
        await call.Invoke();

        if (joined is Guid id && Read(Read(call.Response, "TransactionInfo"), "Participants") is IDictionary states)
        {
            foreach (DictionaryEntry state in states)
            {
                if (Read(state.Key, "Reference") is GrainReference owner && owner.GrainId == call.TargetId)
                {
                    var session = new Session(id, Read(state.Key, "Name") as string);
                    work.Open(session, Lifetime, writes: Read(state.Value, "Writes") is > 0);
                }
            }
        }
    }
}
