using System.Diagnostics;

namespace Quark.Version.Client;

/// <summary>
/// Keeps the calls of a background task out of traces. gRPC makes a span for each call, but samplers drop it if its
/// parent is not recorded.
/// </summary>
internal static class Untraced
{
    public static Activity Begin() =>
        new Activity("qvt")
            .SetParentId(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.None)
            .Start();
}
