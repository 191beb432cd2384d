using Quark.Version.V1;

namespace Tests.Scenes;

/// <summary>
/// Today's package works with the tracker of the last release, and beside silos with the package of that release.
/// </summary>
[Trait("Length", "release"), Collection("alone")]
public sealed class LastReleaseScenes(LastRelease earlier, ITestOutputHelper output)
    : Scene(output),
        IClassFixture<LastRelease>
{
    private Child? earlierTracker;

    [Fact]
    public async Task WithTheEarlierTrackerLostGamesAreNoFinding()
    {
        await StartEarlierTracker();
        await StartOld();
        AddLongGames<IGame>(tries: 4);
        await Release(Build.Unchanged);
        await Completes(mostFailures: Players * 4);
    }

    [Fact]
    public async Task WithTheEarlierTrackerBrokenPollsAreRolledBack()
    {
        await StartEarlierTracker();
        await StartOld();
        await AddVoters(40);
        await Release(Build.With(Fault.GrainsThrow));
        await IsRolledBack(inStep: 2);
    }

    [Fact]
    public async Task WithTheEarlierTrackerSlowerFirstAnswersAreRolledBack()
    {
        await StartEarlierTracker();
        await StartOld();
        Load.Add(users: 100, perSecond: 25, _ => NewGrain<ICart>().Use());
        await Release(Build.With(Fault.GrainsAreSlow), StepsForSpeed);
        await IsRolledBack(inStep: 1, Verdict.Slower);
    }

    [Theory]
    [InlineData("old")]
    [InlineData("new")]
    public async Task AnUnchangedBuildCompletesIfOneBuildHasTheEarlierPackage(string earlierBuild)
    {
        await StartOld(WithEarlierPackageIf(earlierBuild, Build.Old));
        await AddUsers<ICart>(100, cart => Clerk.Use(cart));
        await Release(WithEarlierPackageIf(earlierBuild, Build.Unchanged));
        await Completes();
    }

    [Theory]
    [InlineData("old")]
    [InlineData("new")]
    public async Task SilosThatKeepTheDefaultDirectoryWorkBesideTheEarlierPackage(string earlierBuild)
    {
        await StartOld(WithEarlierPackageIf(earlierBuild, Build.Old with { HasDefaultDirectory = true }));
        await AddUsers<ICart>(100, cart => Clerk.Use(cart));
        await Release(WithEarlierPackageIf(earlierBuild, Build.Unchanged with { HasDefaultDirectory = true }));
        await Completes();
    }

    [Theory]
    [InlineData("old")]
    [InlineData("new")]
    public async Task ABrokenBuildIsRolledBackIfOneBuildHasTheEarlierPackage(string earlierBuild)
    {
        await StartOld(WithEarlierPackageIf(earlierBuild, Build.Old));
        await AddUsers<ICart>(100, cart => Clerk.Use(cart));
        await Release(WithEarlierPackageIf(earlierBuild, Build.With(Fault.GrainsThrow)));
        await IsRolledBack(inStep: 1);
    }

    [Fact]
    public async Task SlowerFirstAnswersAreRolledBackIfTheOldBuildHasTheEarlierPackage()
    {
        await StartOld(Build.Old with { AddPackage = earlier.AddPackage });
        Load.Add(users: 100, perSecond: 25, _ => NewGrain<ICart>().Use());
        await Release(Build.With(Fault.GrainsAreSlow), StepsForSpeed);
        await IsRolledBack(inStep: 1, Verdict.Slower);
    }

    [Fact]
    public async Task ColdNewGrainsAreNoFindingIfTheNewBuildHasTheEarlierPackage()
    {
        await StartOld();
        Load.Add(users: 100, perSecond: 40, _ => NewGrain<ICart>().ShowPrices());
        await AddUsers<ICart>(20, cart => cart.ShowPrices(), perSecond: 20);
        await Release(Build.Unchanged with { AddPackage = earlier.AddPackage }, StepsForSpeed);
        await Completes();
    }

    public override async ValueTask DisposeAsync()
    {
        using (earlierTracker)
        {
            await base.DisposeAsync();
        }
    }

    private Build WithEarlierPackageIf(string name, Build build) =>
        build.Name == name ? build with { AddPackage = earlier.AddPackage } : build;

    private Task StartEarlierTracker()
    {
        Tracker.Kill();
        earlierTracker = new Child(
            earlier.Qvtd,
            "--grpc-listen",
            Tracker.Address,
            "--http-listen",
            Tracker.HttpAddress,
            "--store",
            "memory"
        );
        return earlierTracker.SaysAsync("ready grpc=");
    }
}
