using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Quark.Version.Client;

/// <summary>Gives all tries of one write the same request id, unless the write has one.</summary>
internal sealed class RequestId : Interceptor
{
    private string? id;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (
            request is IMessage message
            && message.Descriptor.FindFieldByName("request_id")?.Accessor is { } field
            && field.GetValue(message) is ""
        )
        {
            // The caller may use its request again for another write.
            request = ((IDeepCloneable<TRequest>)request).Clone();
            id ??= $"{Guid.NewGuid():N}";
            field.SetValue((IMessage)request, id);
        }
        return continuation(request, context);
    }
}
