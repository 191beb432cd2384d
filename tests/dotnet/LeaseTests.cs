using Grpc.Core;
using Quark.Version.V1;
using SiloStatus = Quark.Version.V1.SiloStatus;

namespace Tests;

public sealed class LeaseTests : TrackerTest
{
    [Fact]
    public async Task ATrackerThatLostItsDataLearnsOfTheSiloAndItsDrainAgain()
    {
        await using var lease = new SiloLease(Client, Describe("a", leaseSeconds: 6));
        await lease.StartAsync();
        lease.Drain(Wait.Patience);
        await Wait.Until(() => lease.DrainPhase != DrainPhase.Unspecified);
        Tracker.Kill();
        await Wait.Until(() => !lease.IsConfirmed);
        await Tracker.StartAsync(durable: false);
        await Wait.Until(async () =>
            await RecordOf("a") is { Status: SiloStatus.Active, Scheduling: Scheduling.Draining }
        );
    }

    [Fact]
    public async Task ASiloBringsTheRejectionOfItsBuildBack()
    {
        int beats = 0;
        await Register(new SiloInfo(Describe("a")) { Service = "shop", BuildId = "good" });
        var silo = new SiloInfo(Describe("b")) { Service = "shop", BuildId = "bad" };
        await using var lease = new SiloLease(Client, silo)
        {
            Activity = () => new() { Actors = (uint)Interlocked.Increment(ref beats) },
        };
        await lease.StartAsync();

        await Qvtctl("rollout rollback shop");
        await Wait.Until(() =>
        {
            lease.RenewNow();
            return Volatile.Read(ref beats) > 2;
        });

        Tracker.Kill();
        await Tracker.StartAsync(durable: false);
        lease.RenewNow();
        await Wait.Until(async () => await RecordOf("b") is not null);

        Service service = (
            await Client.CallAsync((tracker, call) => tracker.ListServicesAsync(new(), call))
        ).Services.Single();
        Assert.Equal(
            [("good", Standing.Proven), ("bad", Standing.Rejected)],
            service.Builds.Select(build => (build.BuildId, build.Standing))
        );
    }

    [Fact]
    public async Task ASupersededLeaseEndsAndLeavesItsSuccessorAlone()
    {
        await using var first = new SiloLease(Client, Describe("a"));
        await using var second = new SiloLease(Client, Describe("a"));
        await first.StartAsync();
        await second.StartAsync();

        first.RenewNow();
        await first.Superseded.WaitAsync(Wait.Patience);
        await first.DisposeAsync();
        Assert.Equal(SiloStatus.Active, (await RecordOf("a"))?.Status);

        await second.DisposeAsync();
        Assert.Equal(SiloStatus.Dead, (await RecordOf("a"))?.Status);
    }

    [Fact]
    public async Task LabelsChangeAndARefusedOneDoesNotEndTheLease()
    {
        int beats = 0;
        await using var lease = new SiloLease(Client, Describe("a"))
        {
            Activity = () => new() { Actors = (uint)Interlocked.Increment(ref beats) },
        };
        await lease.StartAsync();
        await Qvtctl("silo cordon a");
        Assert.True(lease.SetLabel("note", "one"));
        Assert.False(lease.SetLabel("note", "one"));
        await Wait.Until(async () =>
            await RecordOf("a") is { Labels.Count: 1, Scheduling: Scheduling.Cordoned, Activity.Actors: > 1 }
        );

        int before = Volatile.Read(ref beats);
        lease.SetLabel("note", " begins with a blank");
        await Wait.Until(() => Volatile.Read(ref beats) > before);
        Assert.Equal("one", (await RecordOf("a"))!.Labels["note"]);
        lease.SetLabel("note", null);
        await Wait.Until(async () => await RecordOf("a") is { Labels.Count: 0 });
    }

    [Fact]
    public async Task ARefusalNamesItsFieldOrItsReason()
    {
        await using var lease = new SiloLease(Client, new SiloInfo(Describe("a")) { Port = 0 });
        var error = await Assert.ThrowsAsync<TrackerException>(() => lease.StartAsync());
        Assert.Equal((StatusCode.InvalidArgument, "silo.port"), (error.Code, error.Field));
        Assert.Equal(
            "ROLLOUT_NOT_FOUND",
            (await Assert.ThrowsAsync<TrackerException>(() => RolloutOf("Order"))).Reason
        );
    }
}
