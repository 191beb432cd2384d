using Grpc.Core;
using Quark.Version.V1;

namespace Tests;

/// <summary>A reverse proxy answers in place of the tracker.</summary>
public sealed class IngressTests : TrackerTest
{
    // Without this line, HAProxy may reset a call's stream before .NET has read the HTTP status.
    private const string AwaitRequest = "http-request wait-for-body time 1m unless { path_end /Watch }";

    [Theory]
    [InlineData("status 404 content-type text/plain", "HTTP status 404")]
    [InlineData("status 500 content-type text/plain", "HTTP status 500")]
    [InlineData("status 502 content-type text/plain", "HTTP status 502")]
    [InlineData("status 200 content-type application/grpc hdr grpc-status 12", "grpc-status 12")]
    public async Task AProxyWithoutATrackerIsUnavailableForCallsAndStreams(string head, string words)
    {
        using var proxy = new Haproxy();
        string answer = $"http-request return {head} string gone";
        await proxy.StartAsync(Tracker.Folder, "http", AwaitRequest, answer);
        using TrackerClient client = ClientOf(proxy);

        foreach (var ask in new[] { List, Watch })
        {
            var error = await Assert.ThrowsAsync<TrackerException>(() => ask(client));
            Assert.Equal(StatusCode.Unavailable, error.Code);
            Assert.Contains(words, error.Message);
        }
    }

    [Fact]
    public async Task AnAnswerBeforeTheEndOfTheRequestIsUnavailableToo()
    {
        using var proxy = new Haproxy();
        await proxy.StartAsync(Tracker.Folder, "http", "http-request return status 500");
        using TrackerClient client = ClientOf(proxy);

        var large = new GetSiloRequest { SiloId = new string('x', 1_000_000) };
        var error = await Assert.ThrowsAsync<TrackerException>(() =>
            client.CallAsync((tracker, call) => tracker.GetSiloAsync(large, call))
        );
        Assert.Equal(StatusCode.Unavailable, error.Code);
    }

    [Theory]
    [InlineData("status 403", StatusCode.PermissionDenied)]
    [InlineData(
        "status 404 content-type application/grpc string x hdr grpc-status 12 hdr grpc-message unknown",
        StatusCode.Unimplemented
    )]
    public async Task OtherAnswersKeepTheirCodes(string answer, StatusCode code)
    {
        using var proxy = new Haproxy();
        await proxy.StartAsync(Tracker.Folder, "http", AwaitRequest, $"http-request return {answer}");
        using TrackerClient client = ClientOf(proxy);

        Assert.Equal(code, (await Assert.ThrowsAsync<TrackerException>(() => List(client))).Code);
    }

    [Fact]
    public async Task AWriteWhoseAnswerTheProxyLosesActsOnce()
    {
        using var proxy = new Haproxy();
        await proxy.StartAsync(
            Tracker.Folder,
            "http",
            $"server tracker {Tracker.Address}",
            "http-response set-var(proc.answers) var(proc.answers,0),add(1)",
            "http-response return status 500 if { var(proc.answers) -m int eq 1 }"
        );
        using TrackerClient client = ClientOf(proxy);
        await Register(Describe("a"));

        // If the tracker took the second try for a new write, it would refuse the old etag.
        var request = new UpdateSiloRequest
        {
            SiloId = "a",
            Silo = new() { Scheduling = Scheduling.Cordoned },
            UpdateMask = new() { Paths = { "scheduling" } },
            IfMatch = (await RecordOf("a"))!.Etag,
        };

        int tries = 0;
        await client.CallAsync(
            (tracker, call) =>
            {
                tries++;
                return tracker.UpdateSiloAsync(request, call);
            }
        );

        Assert.Equal(2, tries);
        Assert.Equal(Scheduling.Cordoned, (await RecordOf("a"))!.Scheduling);
    }

    private static TrackerClient ClientOf(Haproxy proxy) =>
        new(new TrackerOptions { Endpoints = $"127.0.0.1:{proxy.Port}", CallTimeout = Wait.Patience });

    private static Task List(TrackerClient client) =>
        client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call));

    private static Task Watch(TrackerClient client) =>
        client.StreamAsync(
            async (tracker, call) =>
            {
                using var watch = tracker.Watch(call);

                // The proxy's answer may cancel the write. As in ClusterWatch, the read tells why the call has ended.
                await watch
                    .RequestStream.WriteAsync(new())
                    .ConfigureAwait(
                        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                    );
                await watch.ResponseStream.MoveNext();
            },
            CancellationToken.None
        );
}
