using Quark.Version.V1;

namespace Tests;

/// <summary>Finds, picks and routes that ask for labels or prefer a zone.</summary>
public sealed class LabelTests : TrackerTest
{
    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await RegisterIn("east", "plain");
        await RegisterIn("east", "gpu-east", "gpu");
        await RegisterIn("west", "gpu-west", "gpu");
    }

    [Theory]
    [InlineData("east", "west")]
    [InlineData("west", "east")]
    public async Task OnlySilosWithTheLabelsServeAndThePreferredZoneComesFirst(string zone, string otherZone)
    {
        FindCompatibleSilosRequest request = Asking("gpu");
        request.PreferredZoneId = zone;
        (string, string)[] expected = [($"gpu-{zone}", zone), ($"gpu-{otherZone}", otherZone)];

        Assert.Equal(expected, (await Find(Client, request)).Silos.Select(IdAndZone));
        Assert.Equal(expected, (await Client.PickAsync(request)).Silos.Select(IdAndZone));

        GetRoutesResponse routes = await Routes(
            Client,
            new()
            {
                ActorType = "Order",
                Labels = { "gpu" },
                PreferredZoneId = zone,
            }
        );
        Assert.All(routes.Slots, slot =>
            Assert.Equal(expected, slot.Silos.Select(index => IdAndZone(routes.Silos[(int)index])))
        );
    }

    [Fact]
    public async Task RoutesThatHaveNotChangedAreAccepted()
    {
        var request = new GetRoutesRequest { ActorType = "Order", Labels = { "gpu" } };
        request.KnownDigest = (await Routes(Client, request)).Digest;
        request.Wait = new() { Nanos = 50_000_000 };

        Assert.Equal(request.KnownDigest, (await Routes(Client, request)).Digest);
    }

    [Fact]
    public async Task AnEmptyAnswerNamesTheMissingLabels()
    {
        FindCompatibleSilosRequest request = Asking("tier=gold", "gpu");
        request.Explain = true;
        FindCompatibleSilosResponse found = await Find(Client, request);

        Assert.Equal(EmptyReason.NoMatchingLabels, found.EmptyReason);
        Assert.All(found.Dropped, silo => Assert.Equal(DropReason.Labels, silo.Reason));
        Assert.Equal(
            [("gpu-east", "tier=gold"), ("gpu-west", "tier=gold"), ("plain", "gpu")],
            found.Dropped.Select(silo => (silo.SiloId, silo.MissingLabel)).Order()
        );
    }

    [Fact]
    public async Task TheStopCheckNamesTheLabelsOfCallers()
    {
        await Client.PickAsync(Asking("gpu"));
        CheckStopResponse check = await Client.CallAsync(
            (tracker, call) => tracker.CheckStopAsync(new() { SiloIds = { "gpu-east", "gpu-west" } }, call)
        );

        Assert.Contains(check.Rows, row => row is { Labels: ["gpu"], SilosLeft: 0 });
    }

    [Fact]
    public async Task EachSetOfLabelsIsRememberedOnce()
    {
        await Client.PickAsync(Asking("tier=gold", "gpu"));
        await Client.PickAsync(Asking());
        await Client.PickAsync(Asking("gpu"));
        await Client.PickAsync(Asking("gpu", "tier=gold"));

        Assert.Equal(
            ["", "gpu,tier=gold", "gpu"],
            Client.Queries.Idle().Select(count => string.Join(',', count.Labels))
        );
    }

    private static FindCompatibleSilosRequest Asking(params string[] labels) =>
        new()
        {
            ActorType = "Order",
            Version = "1.0.0",
            Labels = { labels },
        };

    private static (string, string) IdAndZone(CompatibleSilo silo) => (silo.SiloId, silo.ZoneId);

    private static Task<FindCompatibleSilosResponse> Find(TrackerClient client, FindCompatibleSilosRequest request) =>
        client.CallAsync((tracker, call) => tracker.FindCompatibleSilosAsync(request, call));

    private static Task<GetRoutesResponse> Routes(TrackerClient client, GetRoutesRequest request) =>
        client.CallAsync((tracker, call) => tracker.GetRoutesAsync(request, call));

    private Task RegisterIn(string zone, string id, params string[] labels)
    {
        SiloInfo silo = Describe(id);
        silo.ZoneId = zone;
        silo.Labels.Add(labels.ToDictionary(label => label, _ => ""));
        return Register(silo);
    }
}
