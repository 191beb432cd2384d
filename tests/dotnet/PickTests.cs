using Quark.Version.V1;

namespace Tests;

public sealed class PickTests : TrackerTest
{
    [Fact]
    public async Task PicksAreTheRoutesOfTheTracker()
    {
        await Task.WhenAll(Enumerable.Range(0, 10).Select(number => Register(Describe($"s{number}"))));
        GetRoutesResponse routes = await Client.CallAsync(
            (tracker, call) => tracker.GetRoutesAsync(new() { ActorType = "Order" }, call)
        );
        foreach (string actorId in Enumerable.Range(0, 50).Select(number => $"order-{number}"))
        {
            var request = new FindCompatibleSilosRequest
            {
                ActorType = "Order",
                Version = "1.0.0",
                ActorId = actorId,
            };
            Assert.Equal(
                routes
                    .Slots[RolloutSlots.Slot("Order", actorId)]
                    .Silos.Select(index => routes.Silos[(int)index].SiloId),
                (await Client.PickAsync(request)).Silos.Select(silo => silo.SiloId)
            );
            Assert.False(request.Pick);
        }
    }

    [Fact]
    public async Task TheEightNewestAnsweredQueriesAreRemembered()
    {
        foreach (int minor in (int[])[0, 1, 2, 3, 4, 5, 6, 7, 0, 8])
        {
            await Client.PickAsync(new() { ActorType = "Order", Version = $"1.{minor}.0" });
        }

        await Client.PickAsync(
            new()
            {
                ActorType = "Order",
                Version = "9.0.0",
                Look = true,
            }
        );
        await Assert.ThrowsAsync<TrackerException>(() =>
            Client.PickAsync(new() { ActorType = "Order", Version = "one" })
        );

        DemandCount[] idle = Client.Queries.Idle();
        Assert.Equal(
            ["1.8.0", "1.0.0", "1.7.0", "1.6.0", "1.5.0", "1.4.0", "1.3.0", "1.2.0"],
            idle.Select(count => count.Version)
        );
        Assert.All(idle, count => Assert.True(count is { Idle: true, Finds: 0, WithoutActor: false }));
    }

    [Fact]
    public async Task QueriesNameTheSiloWhileItHasItsLease()
    {
        await Client.CallAsync(
            (tracker, call) => tracker.FindCompatibleSilosAsync(new() { ActorType = "Order", Caller = "web" }, call)
        );
        await using (var lease = new SiloLease(Client, Describe("a")))
        {
            await lease.StartAsync();
            Assert.True(Client.Queries.Idle() is [{ Caller: "web", SiloId: "a", WithoutActor: true }]);
        }
        Assert.True(Client.Queries.Idle() is [{ SiloId: "" }]);
    }
}
