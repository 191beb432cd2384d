using Google.Rpc;
using Grpc.Core;

namespace Quark.Version.Client;

/// <summary>
/// A call that the tracker refused, or that reached no tracker. docs/reference/errors.md lists the reasons.
/// </summary>
public sealed class TrackerException : Exception
{
    internal TrackerException(Uri endpoint, RpcException error)
        : base(error.Status.Detail, error)
    {
        Google.Rpc.Status? details = error.GetRpcStatus();
        ErrorInfo info = details?.GetDetail<ErrorInfo>() ?? new();

        Endpoint = endpoint;
        Code = error.StatusCode;
        Reason = info.Reason;
        Metadata = info.Metadata;
        Field = details?.GetDetail<BadRequest>()?.FieldViolations.FirstOrDefault()?.Field;
        RetryAfter = details?.GetDetail<RetryInfo>()?.RetryDelay?.ToTimeSpan();

        string kind = Reason.Length > 0 ? Reason : Code.ToString();
        Message = $"{kind} {Describe(error)} (tracker {endpoint.GetLeftPart(UriPartial.Authority)})";
    }

    /// <summary>The reason or the code, what happened, and which tracker was asked.</summary>
    public override string Message { get; }

    /// <summary>The endpoint that gave this error.</summary>
    public Uri Endpoint { get; }

    /// <summary>The kind of error.</summary>
    public StatusCode Code { get; }

    /// <summary>Such as <c>LEASE_EXPIRED</c>. Empty if the error has no reason.</summary>
    public string Reason { get; }

    /// <summary>The facts that belong to the reason, such as the current <c>etag</c>.</summary>
    public IReadOnlyDictionary<string, string> Metadata { get; }

    /// <summary>The field at fault, such as <c>silo.port</c>.</summary>
    public string? Field { get; }

    /// <summary>How long to wait before the next try, if the tracker said it.</summary>
    public TimeSpan? RetryAfter { get; }

    /// <summary>Whether the same call may succeed later, or at another tracker.</summary>
    /// <remarks>
    /// It is also true if a program that is not a tracker has answered, such as a proxy that has no tracker behind it.
    /// </remarks>
    public bool IsTransient =>
        RetryAfter is not null
        || IsFromOtherServer
        || Code
            is StatusCode.Unavailable
                or StatusCode.DeadlineExceeded
                or StatusCode.Internal
                or StatusCode.Unknown
                or StatusCode.Cancelled;

    // Another gRPC service gives these codes, and so do the HTTP statuses 401 and 403.
    // A tracker that denies a call names a reason.
    private bool IsFromOtherServer =>
        Reason.Length == 0
        && Code is StatusCode.Unimplemented or StatusCode.Unauthenticated or StatusCode.PermissionDenied;

    private static string Describe(RpcException error)
    {
        if (error.StatusCode is StatusCode.DeadlineExceeded or StatusCode.Cancelled)
        {
            return "no answer came in time";
        }

        string text = error.Status.DebugException?.GetBaseException().Message ?? error.Status.Detail;

        // If the server answers in HTTP/1.1, .NET reports one of these. Which one depends on timing.
        bool speaksHttp1 =
            text.Contains("HTTP/2 handshake", StringComparison.Ordinal)
            || text.Contains("HTTP/2 server sent invalid data", StringComparison.Ordinal);
        if (speaksHttp1)
        {
            text += " Is this the gRPC port of qvtd (7070), and not its HTTP port?";
        }
        return text;
    }
}
