namespace Tests;

/// <summary>QVT_CLUSTER and QVT_ENDPOINTS. The tests run alone, because they change the environment.</summary>
[Collection("alone")]
public sealed class VariableTests : SiloTest
{
    public override ValueTask DisposeAsync()
    {
        Environment.SetEnvironmentVariable("QVT_CLUSTER", null);
        Environment.SetEnvironmentVariable("QVT_ENDPOINT", null);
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

    [Fact]
    public async Task NothingStartsWithAMistypedVariableForTheEndpoints()
    {
        Environment.SetEnvironmentVariable("QVT_ENDPOINT", Tracker.Address);

        var ofClient = Assert.Throws<ArgumentException>(() => new TrackerClient(new()));
        var ofSilo = await Assert.ThrowsAsync<ArgumentException>(() => StartHost("a", silo => silo.UseQuarkVersions()));
        Assert.All([ofClient, ofSilo], error => Assert.Contains("set it or QVT_ENDPOINTS", error.Message));
    }
}
