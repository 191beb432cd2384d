namespace Tests;

/// <summary>The upgrade of the demo: silos are processes of two builds, on Redis.</summary>
public sealed class UpgradeTests(ITestOutputHelper output)
{
    private const int Grains = 10_000;
    private const int CallsPerSecond = 2000;

    [Fact, Trait("Length", "slow")]
    public Task AnUpgradeLosesNothing() => UpgradeFlawlessly(GrainDirectory.Distributed);

    [Fact, Trait("Length", "soak")]
    public Task AnUpgradeWithTheDirectoryInRedisLosesNothing() => UpgradeFlawlessly(GrainDirectory.Redis);

    [Fact, Trait("Length", "soak")]
    public async Task WithoutThePackageMostGrainsLoseTheirMemory()
    {
        await using var cluster = new Cluster("without-package", output.WriteLine);
        Figures figures = await RollingUpgrade.WithoutPackageAsync(cluster, Grains, CallsPerSecond);
        Assert.True(figures.MemoryLost > Grains / 2, $"{figures}");
    }

    [Fact, Trait("Length", "soak")]
    public async Task AnUpgradeWithTheDefaultDirectoryLosesNoCall()
    {
        await using var cluster = new Cluster("upgrade-Default", output.WriteLine, GrainDirectory.Default);
        Figures figures = await RollingUpgrade.WithPackageAsync(cluster, Grains, CallsPerSecond);
        Assert.Equal((0, 0), (figures.Failed, figures.StoredLost));
    }

    private async Task UpgradeFlawlessly(GrainDirectory directory)
    {
        await using var cluster = new Cluster($"upgrade-{directory}", output.WriteLine, directory);
        Figures figures = await RollingUpgrade.WithPackageAsync(cluster, Grains, CallsPerSecond);
        Assert.True(figures.IsFlawless, $"{figures}");
        Assert.Contains("COMPLETED", await cluster.ControlAsync("rollout status counter"));
    }
}
