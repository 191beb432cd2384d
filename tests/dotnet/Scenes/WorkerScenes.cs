using Quark.Version.Orleans;

namespace Tests.Scenes;

/// <summary>
/// Orleans runs a stateless worker on the silo of its caller.
/// So the new build gets its calls only if the package passes them on.
/// </summary>
public sealed class WorkerScenes(ITestOutputHelper output) : Scene(output)
{
    [Fact]
    public async Task ABrokenWorkerIsRolledBackInTheFirstStep()
    {
        await StartOld();
        IClerk clerk = Clerk; // Orleans remembers a silo in a reference, so all users keep this one.
        await AddUsers<ICart>(100, clerk.Use);
        await Release(Build.With(Fault.WorkersThrow));
        await IsRolledBack(inStep: 1);
    }

    [Theory, Trait("Length", "soak")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ABrokenWorkerIsRolledBackIfAClientKnowsOnlyTheOldGateway(bool hasDefaultDirectory)
    {
        await StartOld(Build.Old with { HasDefaultDirectory = hasDefaultDirectory });
        IClerk clerk = (await StartClient()).GetGrain<IClerk>(0);
        Load.Add(users: 10, perSecond: 50, _ => clerk.Greet());
        await Release(Build.With(Fault.WorkersThrow) with { HasDefaultDirectory = hasDefaultDirectory });
        await IsRolledBack(inStep: 1);
    }

    [Fact, Trait("Length", "soak")]
    public async Task AClientLosesNoCallOfAnUnchangedWorker()
    {
        await StartOld();
        IClerk clerk = (await StartClient()).GetGrain<IClerk>(0);
        Load.Add(users: 10, perSecond: 50, _ => clerk.Greet());
        await Release(Build.Unchanged);
        await Completes();
    }

    [Fact, Trait("Length", "soak")]
    public async Task TheCallsOfAGrainToAWorkerStayOnItsSilo()
    {
        await StartOld();
        await AddUsers<ICart>(100, cart => cart.GreetClerk());
        Load.Add(users: 10, perSecond: 50, _ => Clerk.Greet());
        await Release(Build.Unchanged);
        await Completes();
    }

    [Fact, Trait("Length", "soak")]
    public async Task WithRolloutMovesNoneAWorkerStaysOnTheSiloOfItsCaller()
    {
        await StartOld(Build.Old with { Moves = RolloutMoves.None });
        Load.Add(users: 10, perSecond: 50, _ => Clerk.Greet());
        await Release(Build.Unchanged with { Moves = RolloutMoves.None });
        await CompletesWithoutTheNewBuild();
    }

    [Fact, Trait("Length", "soak")]
    public async Task AWorkerChangesItsSiloOnlyOnceForEnumerations()
    {
        const int Readers = 3;
        await StartOld();
        Load.Add(Readers, perSecond: 100, _ => Grains.GetGrain<ICatalog>(0).Pages().LastAsync().AsTask());
        await Release(Build.Unchanged);
        await Completes(mostFailures: Readers);
    }

    [Fact, Trait("Length", "soak")]
    public async Task PollsBehindAWorkerCompleteWithoutAFailure()
    {
        await StartOld();
        await AddVoters(200, poll => Clerk.Use(poll));
        await Release(Build.Unchanged, "25%:20s,100%:15s");
        await Completes();
    }

    [Fact, Trait("Length", "soak")]
    public async Task AnOutageOfTheDatabaseInTheLastStepIsNoFinding()
    {
        await StartOld();
        await AddVoters(200, poll => Clerk.Use(poll));
        await Release(Build.Unchanged, "25%:10s,100%:25s");
        await LastStepBegins();
        await Wait.Until(() => Load.AnswersOfNewBuild >= 200);

        // The outage lasts for about five reports.
        Database.IsDown = true;
        await Wait.Until(() => Load.Failures >= 750);
        Database.IsDown = false;
        await Completes(mostFailures: Endless);
    }
}
