namespace Tests;

/// <summary>Upgrades that do not go by the book. Silos are processes of two builds, on Redis.</summary>
[Trait("Length", "slow")]
public sealed class UpgradeFaultTests(ITestOutputHelper output)
{
    private const int Grains = 200;
    private const int CallsPerSecond = 200;

    [Fact]
    public async Task ARolloutOutlastsItsTrackerAndIsRolledBack()
    {
        await using var cluster = new Cluster("tracker-away", output.WriteLine);
        await StartRollout(cluster);

        cluster.Tracker.Kill();
        await cluster.StopSiloAsync("old-1");
        await cluster.CallAllAsync();
        await cluster.Tracker.StartAsync();
        await Shift(cluster, "rollout advance counter", 100);
        await Shift(cluster, "rollout rollback counter", 0);
        Assert.True((await cluster.FinishAsync()).IsFlawless);
    }

    [Fact]
    public async Task WithRedisAKilledSiloCostsOnlyTheMemoryOfItsOwnGrains()
    {
        await using var cluster = new Cluster("killed-Redis", output.WriteLine, GrainDirectory.Redis);
        await StartRollout(cluster);
        var (victim, itsGrains) = cluster.Load.Spread.Where(silo => silo.Key != "new-1").MaxBy(silo => silo.Value);

        cluster.KillSilo(victim);
        await Shift(cluster, "rollout advance counter", 100);
        Figures figures = await cluster.FinishAsync();
        Assert.Equal(
            (0, 0, itsGrains, 0),
            (figures.WrongBuild, figures.StoredLost, figures.MemoryLost, figures.Doubled)
        );
    }

    // Until Orleans declares the killed silo dead, its part of the directory takes no entries.
    // So a grain that moves in that time may lose its memory too.
    [Fact]
    public async Task WithTheDistributedDirectoryAKilledSiloCostsNoStoredStateAndDoublesNoGrain()
    {
        await using var cluster = new Cluster("killed-Distributed", output.WriteLine, GrainDirectory.Distributed);
        await StartRollout(cluster);

        cluster.KillSilo("old-1");
        await Shift(cluster, "rollout advance counter", 100);
        Figures figures = await cluster.FinishAsync();
        Assert.Equal((0, 0, 0), (figures.WrongBuild, figures.StoredLost, figures.Doubled));
    }

    [Fact]
    public async Task TheFirstRolloutWorksBesideSilosWithoutThePackage()
    {
        await using var cluster = new Cluster("first-rollout", output.WriteLine);
        await cluster.StartAsync(oldSilos: 1, withPackage: false, Grains, CallsPerSecond);
        await cluster.ControlAsync("rollout start counter 2.0.0 --from 1.0.0 --steps 50%,100% --step-time 1h");
        await cluster.StartSiloAsync("new-1", build: 2);
        await cluster.CallAllAsync();
        Assert.True(cluster.Load.Figures.IsFlawless, $"{cluster.Load.Figures}");

        // A silo without the package follows no rollout. When it stops, all its grains go to the only other silo.
        cluster.ExpectShare(100);
        await cluster.StopSiloAsync("old-1");
        await cluster.Load.AllArrivedAsync();
        Figures before = cluster.Load.Figures;

        cluster.ExpectShare(50);
        await cluster.StartSiloAsync("old-2", build: 1, withPackage: false);
        await cluster.Load.AllArrivedAsync();
        await Shift(cluster, "rollout rollback counter", 0);
        Assert.Equal(
            new Figures(0, before.Failed, 0, 0, before.MemoryLost, 0),
            await cluster.FinishAsync() with
            {
                Calls = 0,
            }
        );
    }

    [Theory]
    [InlineData(GrainDirectory.Default)]
    [InlineData(GrainDirectory.Redis)]
    public async Task ASiloThatBringsTheDistributedDirectoryExitsAndCostsNothing(GrainDirectory running)
    {
        await using var cluster = new Cluster($"refused-by-{running}", output.WriteLine, running);
        await cluster.StartAsync(oldSilos: 1, withPackage: true, Grains, CallsPerSecond);

        var ended = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            cluster.StartSiloAsync("new-1", build: 2, ownDirectory: GrainDirectory.Distributed)
        );
        Assert.Contains("This silo does not join the cluster", ended.Message);

        await cluster.CallAllAsync();
        Assert.True((await cluster.FinishAsync()).IsFlawless);
    }

    private static async Task StartRollout(Cluster cluster)
    {
        await cluster.StartAsync(oldSilos: 2, withPackage: true, Grains, CallsPerSecond);
        await cluster.StartSiloAsync("new-1", build: 2);
        await Shift(cluster, "rollout start counter 2.0.0 --steps 50%,100% --step-time 1h", 50);
    }

    private static async Task Shift(Cluster cluster, string command, uint percent)
    {
        cluster.ExpectShare(percent);
        await cluster.ControlAsync(command);
        await cluster.Load.AllArrivedAsync();
        await cluster.CallAllAsync();
    }
}
