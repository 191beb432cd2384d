using Grpc.Core;
using Grpc.Core.Interceptors;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// Adds the id of this process's silo to its finds, and remembers their queries.
/// A watch repeats these, so that no release stops the last silo that this process can get.
/// </summary>
internal sealed class Queries(string cluster) : Interceptor
{
    private readonly Lock gate = new();
    private readonly RememberedQueries remembered = new(TimeProvider.System);
    private readonly List<string> siloIds = [];

    /// <summary>
    /// The silo of `qvtctl silo run`, if that has started this process. A silo with a lease of this client wins.
    /// </summary>
    private readonly string wrapperId = Environment.GetEnvironmentVariable("QVT_SILO_ID") ?? "";

    public void AddSilo(string id)
    {
        lock (gate)
        {
            siloIds.Add(id);
        }
    }

    public void RemoveSilo(string id)
    {
        lock (gate)
        {
            siloIds.Remove(id);
        }
    }

    /// <summary>A copy of the count that names the silo of this process.</summary>
    public DemandCount WithSilo(DemandCount count)
    {
        DemandCount named = count.Clone();
        named.SiloId = count.SiloId.Length > 0 ? count.SiloId : SiloIdBeside(count.Caller);
        return named;
    }

    public void Remember(DemandCount count)
    {
        DemandCount idle = count.Clone();
        idle.Finds = 0;
        idle.Idle = true;

        lock (gate)
        {
            remembered.Note(idle);
        }
    }

    /// <summary>All remembered queries, as idle ones.</summary>
    public DemandCount[] Idle()
    {
        lock (gate)
        {
            return [.. remembered.Unexpired().Select(WithSilo)];
        }
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (request is not FindCompatibleSilosRequest { Look: false } find || find.Cluster != cluster)
        {
            return continuation(request, context);
        }

        // The caller may use its request again.
        FindCompatibleSilosRequest named = find.Clone();
        named.SiloId = find.SiloId.Length > 0 ? find.SiloId : SiloIdBeside(find.Caller);
        DemandCount query = QueryOf(find);

        AsyncUnaryCall<TResponse> call = continuation((TRequest)(object)named, context);
        return new(
            RememberIfAnsweredAsync(),
            call.ResponseHeadersAsync,
            call.GetStatus,
            call.GetTrailers,
            call.Dispose
        );

        // The tracker would end a watch that repeats an invalid query.
        async Task<TResponse> RememberIfAnsweredAsync()
        {
            TResponse answer = await call.ResponseAsync.ConfigureAwait(false);
            Remember(query);
            return answer;
        }
    }

    private static DemandCount QueryOf(FindCompatibleSilosRequest find)
    {
        var query = new DemandCount
        {
            ActorType = find.ActorType,
            Version = find.Version,
            Range = find.Range,
            Mode = find.Mode,
            Selector = find.Selector,
            Labels = { find.Labels },
            Caller = find.Caller,
            SiloId = find.SiloId,
            WithoutActor = find is { ActorId: "", Pick: false },
        };

        if (find.HasContractFingerprint)
        {
            query.ContractFingerprint = find.ContractFingerprint;
        }
        if (find.HasNoOlder)
        {
            query.NoOlder = find.NoOlder;
        }
        return query;
    }

    /// <summary>Empty if the caller is the silo's id already, or if the process has no silo or several.</summary>
    private string SiloIdBeside(string caller)
    {
        lock (gate)
        {
            string id = siloIds switch
            {
                [] => wrapperId,
                [string only] => only,
                _ => "",
            };
            return id != caller ? id : "";
        }
    }
}
