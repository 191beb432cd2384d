namespace Tests.Scenes;

/// <summary>
/// A move loses the observers of a poll. So active polls wait for the last step, and are judged there.
/// </summary>
public sealed class PollScenes(ITestOutputHelper output) : Scene(output)
{
    // Polls get no call on the new build in the first step, so it needs no time for reports.
    private const string Steps = "25%:3s,100%:10s";

    [Fact]
    public async Task UnchangedPollsComplete()
    {
        await StartOld();
        await AddVoters(40);
        await Release(Build.Unchanged, Steps);
        await Completes();
    }

    [Fact]
    public async Task BrokenPollsAreRolledBackInTheLastStep()
    {
        await StartOld();
        await AddVoters(40);
        await Release(Build.With(Fault.GrainsThrow), Steps);
        await IsRolledBack(inStep: 2);
    }

    [Fact, Trait("Length", "soak")]
    public async Task UnchangedPollsCompleteIfTheirFirstCallBroughtNoObserver()
    {
        await StartOld();
        await Task.WhenAll(Enumerable.Range(0, 100).Select(user => Grain<IPoll>(user).Open()));
        await AddVoters(100);
        await Release(Build.Unchanged, "25%:25s,100%:10s");
        await Completes();
    }

    [Fact, Trait("Length", "soak")]
    public async Task AFewBrokenPollsAreRolledBackAlthoughOnlyGrainsCallThem()
    {
        await StartOld();
        await AddVoters(6, poll => Grain<ICart>(Random.Shared.Next(200)).Use(poll));
        await Release(Build.With(Fault.GrainsThrow));
        await IsRolledBack(inStep: 2);
    }
}
