namespace Tests;

public sealed class CallTests : TrackerTest
{
    private const long MinuteMs = 60_000;

    [Fact]
    public async Task EachCallIsReportedOnce()
    {
        await using var lease = new SiloLease(Client, Describe("a")) { HangTime = TimeSpan.FromHours(1) };
        CallCounter counter = await StartCounting(lease);
        for (ulong round = 1; round <= 3; round++)
        {
            counter.Count(TimeSpan.Zero, failed: false);
            counter.Count(TimeSpan.FromDays(9), failed: true);
            counter.CountFailure();
            using (RunningCall good = counter.Begin("order-1"))
            {
                good.End(failed: false);
            }

            counter.Begin("order-2").Dispose();
            lease.RenewNow();
            await TrackerCounts(5 * round, failed: 3 * round);
        }
    }

    [Fact]
    public async Task ACallThatHangsFailsOnce()
    {
        await using var lease = new SiloLease(Client, Describe("a", leaseSeconds: 6))
        {
            HangTime = TimeSpan.FromMilliseconds(50),
        };
        CallCounter counter = await StartCounting(lease);

        RunningCall call = counter.Begin("order-1");
        await TrackerCounts(1, failed: 1);

        call.End(failed: false);
        counter.Count(TimeSpan.Zero, failed: false);
        counter.Count(TimeSpan.Zero, failed: false);
        lease.RenewNow();
        await TrackerCounts(3, failed: 1);
    }

    [Fact]
    public async Task ACallThatEndsLateFailsAlsoBetweenTwoReports()
    {
        await using var lease = new SiloLease(Client, Describe("a")) { HangTime = TimeSpan.FromMilliseconds(1) };
        RunningCall call = lease.Calls("Order").Begin(17);
        await Task.Delay(20 * lease.HangTime);
        call.End(failed: false);
        Assert.True(lease.TakeReport() is [{ Ok: 0, Failed: 1, Actors: 1 }]);
    }

    [Fact]
    public async Task AReportWhoseAnswerIsLostCountsOnceAndNewerCallsFollow()
    {
        using var relay = new Relay(Tracker.Address);
        using var client = new TrackerClient(new() { Endpoints = relay.Address, CallTimeout = Wait.Patience });
        await using var lease = new SiloLease(client, Describe("a"));
        CallCounter counter = await StartCounting(lease);
        relay.LoseAnswers();
        counter.CountFailure();
        lease.RenewNow();
        await TrackerCounts(1, failed: 1);

        counter.Count(TimeSpan.Zero, failed: false);
        relay.Cut();
        await Wait.Until(() => !lease.IsConfirmed);
        relay.Mend();
        await Wait.Until(() => lease.IsConfirmed);
        lease.RenewNow();
        await TrackerCounts(2, failed: 1);
    }

    [Fact]
    public async Task TheCallsOfARefusedHeartbeatComeAgainAfterTheNextRegistration()
    {
        await using var lease = new SiloLease(Client, Describe("a"));
        CallCounter counter = await StartCounting(lease);

        await Qvtctl("silo unregister a");
        counter.CountFailure();
        lease.RenewNow();
        await Wait.Until(async () => await RecordOf("a") is { Status: Quark.Version.V1.SiloStatus.Active });

        counter.Count(TimeSpan.Zero, failed: false);
        await Wait.Until(() => lease.IsConfirmed);
        lease.RenewNow();
        await TrackerCounts(2, failed: 1);
    }

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(10, 8, 10)]
    [InlineData(800, 700, 900)]
    [InlineData(100_000, 8 * 1024, 9000)]
    public void ActorsCountOnceAndForOneMinute(int count, uint least, uint most)
    {
        var actors = new RecentActors();
        foreach (long nowMs in new[] { MinuteMs, MinuteMs + 1000 })
        {
            var hashes = new Random(Seed: 1);
            for (int i = 0; i < count; i++)
            {
                actors.Note(hashes.Next(int.MinValue, int.MaxValue), nowMs);
            }
        }

        Assert.InRange(actors.Estimate(2 * MinuteMs), least, most);
        Assert.Equal(0u, actors.Estimate(2 * MinuteMs + 1000));
    }

    private async Task<CallCounter> StartCounting(SiloLease lease)
    {
        await lease.StartAsync();
        await Qvtctl("rollout start Order 2.0.0 --step-time 1h");
        return lease.Calls("Order");
    }

    private Task TrackerCounts(ulong calls, ulong failed) =>
        Wait.Until(async () =>
            (await RolloutOf("Order")).Progress.Comparisons[0].Current is { } seen
            && (seen.Calls, seen.Failed) == (calls, failed)
        );
}
