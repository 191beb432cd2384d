using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quark.Version.Orleans;

namespace Tests;

public sealed class ConnectionTests : TrackerTest
{
    public override ValueTask InitializeAsync() => ValueTask.CompletedTask;

    [Fact]
    public void AWrongOptionIsNamedAndNoSecretIsShown()
    {
        (string Text, Action<QuarkVersionOptions> Spoil)[] cases =
        [
            ("names no tracker", options => options.Endpoints = " , "),
            ("only libqvt has a tracker inside the process", options => options.Endpoints = "local"),
            ("Cluster is \"..\"", options => options.Cluster = ".."),
            ("a cluster's name is 1 to 64", options => options.Cluster = new string('a', 65)),
            ("an address is", options => options.Endpoints = "localhost"),
            ("an address is", options => options.Endpoints = "localhost:70000"),
            ("an address is", options => options.Endpoints += "/v1"),
            ("an address is", options => options.Endpoints = "dns:///localhost"),
            ("password", options => options.Endpoints = $"http://me:secret@{Tracker.Address}"),
            ("use https", options => (options.Endpoints, options.Tls) = ($"http://{Tracker.Address}", true)),
            ("TlsCa", options => options.TlsCa = ""),
            ("no PEM", options => options.TlsCa = $"{Places.Root}/LICENSE"),
            ("together", options => options.TlsKey = "key"),
            ("TokenFile", options => options.TokenFile = "secret"),
            ("one word", options => options.Token = "two\nsecrets"),
            ("CallTimeout", options => options.CallTimeout = TimeSpan.Zero),
            ("LeaseTime", options => options.LeaseTime = TimeSpan.FromSeconds(1)),
            ("HangTime", options => options.HangTime = TimeSpan.Zero),
            ("MovesAtOnce", options => options.MovesAtOnce = 0),
            ("Version", options => options.Version = "latest"),
        ];
        Assert.All(cases, each =>
        {
            var options = new QuarkVersionOptions { Endpoints = Tracker.Address };
            each.Spoil(options);
            var error = Assert.Throws<ArgumentException>(() => new TrackerClient(options));
            Assert.Contains(each.Text, error.Message);
            Assert.DoesNotContain("secret", error.ToString());
        });
    }

    [Fact]
    public async Task TheHttpPortIsNamedAsTheMistake()
    {
        await Tracker.StartAsync();
        using var client = new TrackerClient(new() { Endpoints = Tracker.HttpAddress, CallTimeout = Wait.Patience });
        var error = await Assert.ThrowsAsync<TrackerException>(() =>
            client.CallAsync((tracker, call) => tracker.GetClusterStatusAsync(new(), call))
        );
        Assert.True(error.Message.Contains("not its HTTP port"), error.ToString());
    }

    [Fact]
    public async Task AnAnswerInAnotherCodecIsRefused()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TrackerClient(
            new() { Endpoints = $"{listener.LocalEndpoint}", CallTimeout = Wait.Patience }
        );
        Task call = List(client);

        using var socket = await listener.AcceptTcpClientAsync();
        listener.Stop(); // so that the next tries of the call fail at once
        NetworkStream stream = socket.GetStream();
        await stream.ReadExactlyAsync(new byte[24]); // the preface of HTTP/2

        const byte Data = 0,
            Headers = 1,
            Settings = 4,
            EndStream = 1,
            EndHeaders = 4;
        byte[] head = new byte[9];
        do
        {
            await stream.ReadExactlyAsync(head);
            await stream.ReadExactlyAsync(new byte[(head[1] << 8) + head[2]]);
        } while (head[3] != Headers);

        static byte[] Frame(byte type, byte flags, byte id, byte[] body) =>
            [0, 0, (byte)body.Length, type, flags, 0, 0, 0, id, .. body];
        static byte[] Field(string name, string value) =>
            [0, (byte)name.Length, .. name.Select(c => (byte)c), (byte)value.Length, .. value.Select(c => (byte)c)];

        byte[] answer =
        [
            .. Frame(Settings, 0, 0, []),
            .. Frame(
                Headers,
                EndHeaders,
                1,
                [.. Field(":status", "200"), .. Field("content-type", "application/grpc+json")]
            ),
            .. Frame(Data, 0, 1, new byte[5]),
            .. Frame(Headers, EndHeaders | EndStream, 1, Field("grpc-status", "0")),
        ];

        await stream.WriteAsync(answer);
        Assert.Contains("another codec", (await Assert.ThrowsAsync<TrackerException>(() => call)).Message);
    }

    [Fact]
    public async Task CallsAndWatchesTurnToTheTrackerThatRuns()
    {
        using var other = new Qvtd();
        using var client = new TrackerClient(
            new() { Endpoints = $"{Tracker.Address}, http://{other.Address}", CallTimeout = Wait.Patience }
        );
        await other.StartAsync(durable: false);
        await List(client);
        await using var watch = new ClusterWatch(client);
        await Wait.Until(() => watch.IsLive);

        await Tracker.StartAsync(durable: false);
        await Register(Describe("a"));
        other.Kill();
        await Wait.Until(() => watch.Snapshot?.Silo("a") is not null);
        await List(client);
    }

    [Fact]
    public async Task TlsChecksBothSidesAndFilesMayChange()
    {
        var (server, serverKey) = await MakeCertificate("tracker.invalid");
        var (own, ownKey) = await MakeCertificate("board.invalid");

        string made = await Child.RunAsync(
            Places.Program("qvtctl"),
            "token",
            "new",
            "--name",
            "a",
            "--role",
            "silo",
            "--cluster",
            "default",
            "--silos",
            "a"
        );
        string Part(string name) => Regex.Match(made, $"^{name} +(.*)", RegexOptions.Multiline).Groups[1].Value;
        string credentials = Write(
            "credentials",
            $"{Part("line")}\nboard reader clusters=* certificate=board.invalid\n"
        );

        await Tracker.StartAsync(
            durable: false,
            "--tls-cert",
            server,
            "--tls-key",
            serverKey,
            "--tls-client-auth",
            "require",
            "--tls-client-ca",
            own,
            "--auth-file",
            credentials
        );

        TrackerClient Connect(Action<TrackerOptions> change)
        {
            var options = new TrackerOptions
            {
                Endpoints = Tracker.Address,
                TlsCa = server,
                TlsServerName = "tracker.invalid",
                TlsCert = own,
                TlsKey = ownKey,
                CallTimeout = Wait.Patience,
            };
            change(options);
            return new TrackerClient(options);
        }

        using var byCertificate = Connect(_ => { });
        await List(byCertificate);
        using var otherName = Connect(options => options.TlsServerName = null);
        Assert.Contains("NameMismatch", (await Assert.ThrowsAsync<TrackerException>(() => List(otherName))).Message);
        using var otherAuthority = Connect(options => options.TlsCa = Write("authority", File.ReadAllText(own)));
        Assert.Contains(
            "UntrustedRoot",
            (await Assert.ThrowsAsync<TrackerException>(() => List(otherAuthority))).Message
        );
        Write("authority", File.ReadAllText(server));
        await Wait.Until(() => List(otherAuthority).ContinueWith(listed => listed.IsCompletedSuccessfully));

        using var byToken = Connect(options => options.TokenFile = Write("token", "wrong"));
        await using var watch = new ClusterWatch(byToken);
        Assert.StartsWith(
            "TOKEN_",
            (
                await Assert.ThrowsAsync<TrackerException>(() => watch.WaitAsync(_ => true).WaitAsync(Wait.Patience))
            ).Reason
        );
        Write("token", $"{Part("token")}\r\n");
        await using var lease = new SiloLease(byToken, Describe("a"));
        await lease.StartAsync();
        lease.Drain(Wait.Patience);
        await Wait.Until(() => watch.Snapshot?.Silo("a") is { Scheduling: Quark.Version.V1.Scheduling.Draining });
    }

    [Fact]
    public async Task TlsChecksTheNameOfTheEndpointAndNotItsAddress()
    {
        var (server, serverKey) = await MakeCertificate("tracker.invalid");
        await Tracker.StartAsync(durable: false, "--tls-cert", server, "--tls-key", serverKey);
        TrackerClient Connect(string name)
        {
            var options = new TrackerOptions
            {
                Endpoints = Tracker.Address.Replace("127.0.0.1", name),
                TlsCa = server,
                CallTimeout = Wait.Patience,
            };

            // Nobody listens at the second address. That error must not hide the one of TLS.
            return new(options, null, _ => [IPAddress.Loopback, IPAddress.Parse("127.0.0.2")]);
        }

        using var rightName = Connect("dns:///tracker.invalid");
        await List(rightName);

        using var wrongName = Connect("other.invalid");
        Assert.Contains("NameMismatch", (await Assert.ThrowsAsync<TrackerException>(() => List(wrongName))).Message);
    }

    private static Task List(TrackerClient client) =>
        client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call));

    private string Write(string name, string text)
    {
        File.WriteAllText($"{Tracker.Folder}/{name}", text);
        return $"{Tracker.Folder}/{name}";
    }
}
