using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>Puts the client's cluster into each request that names none. The tracker would take "default".</summary>
internal sealed class OwnCluster(string cluster) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        // The tracker refuses to create or delete a cluster that the program has not named.
        if (
            request is IMessage message and not (CreateClusterRequest or DeleteClusterRequest)
            && message.Descriptor.FindFieldByName("cluster")?.Accessor is { } field
            && field.GetValue(message) is ""
        )
        {
            // The caller may use its request again with another client.
            request = ((IDeepCloneable<TRequest>)request).Clone();
            field.SetValue((IMessage)request, cluster);
        }
        return continuation(request, context);
    }
}
