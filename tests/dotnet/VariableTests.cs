namespace Tests;

/// <summary>The QVT_ variables. The tests run alone, because they change the environment.</summary>
[Collection("alone")]
public sealed class VariableTests : SiloTest
{
    public override ValueTask DisposeAsync()
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", null);
        Environment.SetEnvironmentVariable("QVT_ENDPOINT", null);
        Environment.SetEnvironmentVariable("QVT_CLIENT_TLS", null);
        Environment.SetEnvironmentVariable("QVT_CLIENT_TLS_CA", null);
        return base.DisposeAsync();
    }

    [Theory]
    [InlineData(null, null, "default")]
    [InlineData(" \t", null, "default")]
    [InlineData("\"\"", null, "default")]
    [InlineData(" staging\r", null, "staging")]
    [InlineData("\"staging\"", null, "staging")]
    [InlineData("' staging '", null, "staging")]
    [InlineData("staging", "", "staging")]
    [InlineData("staging", "default", "default")]
    [InlineData("not a name", "shop", "shop")]
    public void AClientTakesTheVariableUnlessItsOptionsNameACluster(string? variable, string? option, string cluster)
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", variable);
        var options = new TrackerOptions { Endpoints = Tracker.Address };
        if (option is not null)
        {
            options.Cluster = option;
        }

        using var client = new TrackerClient(options);
        Assert.Equal(cluster, client.Cluster);
    }

    [Theory]
    [InlineData("eu/staging")]
    [InlineData("\"staging")]
    public void TheErrorForABadClusterNamesTheVariable(string variable)
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", variable);

        var error = Assert.Throws<ArgumentException>(() => new TrackerClient(new() { Endpoints = Tracker.Address }));
        Assert.StartsWith($"QVT_CLUSTER is \"{variable}\"; a cluster's name is", error.Message);
    }

    [Fact]
    public async Task ARequestWithoutAClusterGoesToThatOfTheClient()
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", "staging");
        using var client = new TrackerClient(new() { Endpoints = Tracker.Address, CallTimeout = Wait.Patience });
        await using var lease = new SiloLease(client, Describe("in-staging"));
        await lease.StartAsync();
        await Register(Describe("in-default"));

        Assert.Equal("in-staging", await FindIn(""));
        Assert.Equal("in-default", await FindIn("default"));

        // Only a request that names the cluster may delete it.
        var refusal = await Assert.ThrowsAsync<TrackerException>(() =>
            client.CallAsync((tracker, call) => tracker.DeleteClusterAsync(new() { Force = true }, call))
        );
        Assert.Equal("cluster", refusal.Field);

        async Task<string> FindIn(string cluster)
        {
            var found = await client.CallAsync(
                (tracker, call) =>
                    tracker.FindCompatibleSilosAsync(new() { Cluster = cluster, ActorType = "Order" }, call)
            );
            return Assert.Single(found.Silos).SiloId;
        }
    }

    [Theory]
    [InlineData(null, "staging")]
    [InlineData("", "staging")]
    [InlineData("shop", "shop")]
    public async Task AnOrleansSiloTakesTheVariableUnlessItsConfigurationNamesACluster(string? named, string cluster)
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", "staging");
        await StartHost("orleans-1", silo =>
        {
            silo.Configuration["QuarkVersions:Endpoints"] = Tracker.Address;
            if (named is not null)
            {
                silo.Configuration["QuarkVersions:Cluster"] = named;
            }
            silo.UseQuarkVersions(options => options.CallTimeout = Wait.Patience);
        });

        Assert.Contains("orleans-1", await Qvtctl($"silo list --cluster {cluster}"));
        Assert.Null(await RecordOf("orleans-1"));
    }

    // A client connects only at its first call, so these tests reach no address.
    [Theory]
    [InlineData("tracker.invalid:7070", null)]
    [InlineData("tracker.invalid:7070", " ")]
    [InlineData("http://192.0.2.1:7070", null)]
    [InlineData("dns:///localhost.invalid:7070", null)]
    [InlineData("127.0.0.1.invalid:7070", null)]
    [InlineData("localhost:7070,[2001:db8::1]:7070", null)]
    [InlineData("https://tracker.invalid,http://tracker.invalid", null)]
    public void ATokenDoesNotLeaveTheMachineWithoutTls(string endpoints, string? tls)
    {
        Environment.SetEnvironmentVariable("QVT_CLIENT_TLS", tls);
        Environment.SetEnvironmentVariable("QVT_CLIENT_TLS_CA", " ");
        var options = new TrackerOptions { Endpoints = endpoints, Token = "secret" };

        var error = Assert.Throws<ArgumentException>(() => new TrackerClient(options));
        Assert.EndsWith("allow plain text with QVT_CLIENT_TLS=false", error.Message);
        Assert.DoesNotContain("secret", error.ToString());
    }

    [Theory]
    [InlineData("LocalHost:7070,http://127.8.0.1:7070,[::1]:7070,[::ffff:127.0.0.2]:7070", "secret", null)]
    [InlineData("https://tracker.invalid,dns:///localhost:7070", "secret", null)]
    [InlineData("tracker.invalid:7070", "secret", "true")]
    [InlineData("tracker.invalid:7070", "secret", "false")]
    [InlineData("http://tracker.invalid:7070", "secret", "\"Off\"")]
    [InlineData("tracker.invalid:7070", null, null)]
    public void AClientStartsIfItsTokenIsSafeOrPlainTextIsAllowed(string endpoints, string? token, string? tls)
    {
        Environment.SetEnvironmentVariable("QVT_CLIENT_TLS", tls);
        var options = new TrackerOptions { Endpoints = endpoints, Token = token };

        Assert.Null(Record.Exception(() => new TrackerClient(options).Dispose()));
    }

    [Fact]
    public async Task NothingStartsWithAMistypedVariableForTheEndpoints()
    {
        Environment.SetEnvironmentVariable("QVT_ENDPOINT", Tracker.Address);

        var ofClient = Assert.Throws<ArgumentException>(() => new TrackerClient(new()));
        var ofSilo = await Assert.ThrowsAsync<ArgumentException>(() => StartHost("a", silo => silo.UseQuarkVersions()));
        Assert.All([ofClient, ofSilo], error => Assert.Contains("set it or QVT_ENDPOINTS", error.Message));
    }
}
