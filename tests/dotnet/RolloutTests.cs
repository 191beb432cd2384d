using Quark.Version.Orleans;
using Quark.Version.V1;

namespace Tests;

public sealed class RolloutTests : SiloTest
{
    [Fact]
    public async Task GrainsMoveByThemselvesToWhereTheTrackerFindsThem()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        await a.Ask("local", Keys);
        await a.Ask("fixed", Keys);

        int calls = 1;
        foreach (
            string command in new[]
            {
                "start local fixed 2.0 --steps 30%,70%,100% --step-time 1h",
                "advance local",
                "rollback local",
            }
        )
        {
            await Operate($"rollout {command}");
            string[] found = await Task.WhenAll(
                Keys.Select(async key => (await Tracker.FindAsync("local", key)).Silos.Single().SiloId)
            );
            await Wait.Until(() => a.Moves("moved") - b.Moves("moved") == found.Count("b".Equals));
            calls++;
            Assert.Equal(found.Select(silo => (silo, calls)), await a.Ask("local", Keys));
            Assert.All(await a.Ask("fixed", Keys), answer => Assert.Equal(("a", calls), answer));
        }
        Assert.InRange(b.Moves("moved"), 1, Keys.Length - 1);

        // A drain of the last good silo would undo the rollback.
        await Wait.Until(async () =>
            (
                await Client.CallAsync((tracker, call) => tracker.CheckStopAsync(new() { SiloIds = { "a" } }, call))
            ).Result == StopResult.Blocked
        );
        Assert.Contains("EMPTY", await Qvtctl("silo drain b --wait"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AVersionThatFailsIsRolledBack(bool failsToActivate)
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        b.Script.OnCall = _ => throw new IOException();
        b.Script.OnActivate = _ => failsToActivate ? throw new IOException() : Task.CompletedTask;
        await Operate("rollout start plain 2.0.0 --steps 50%,100% --step-time 1h");
        await Assert.ThrowsAnyAsync<Exception>(() =>
            a.Ask("plain", Keys.Concat(Enumerable.Range(0, 500).Select(number => $"{number}")))
        );

        await Wait.Until(async () =>
            (await RolloutOf("plain")).Rollout
                is { State: RolloutState.RolledBack, Decision.Verdict: Verdict.FailsMore }
        );
        await Wait.Until(() => a.Ask("plain", Keys).ContinueWith(asked => asked.IsCompletedSuccessfully));
    }

    [Fact]
    public async Task AVersionThatHangsIsRolledBack()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0", options => options.HangTime = TimeSpan.FromMilliseconds(100));
        var release = new TaskCompletionSource();
        b.Script.OnCall = _ => release.Task;
        await Operate("rollout start plain 2.0.0 --steps 50%,100% --step-time 1h");
        Task asked = a.Ask("plain", Enumerable.Range(0, 500).Select(number => $"{number}"));

        await Wait.Until(async () =>
            (await RolloutOf("plain")).Rollout
                is { State: RolloutState.RolledBack, Decision.Verdict: Verdict.FailsMore }
        );
        release.SetResult();
        await asked.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
    }

    [Fact]
    public async Task TheTrackerLearnsHowManyGrainsAreCalled()
    {
        TestSilo a = await Start("a");
        await a.Ask("random", Enumerable.Range(0, 200).Select(number => $"{number}"));
        await a.Ask("plain", Keys.Concat(Keys).Concat(Keys));

        // A heartbeat that knows of this last grain comes after the calls.
        await a.Grain("random", "last").Ask();
        await Wait.Until(async () => await RecordOf("a") is { Activity.Actors: 231 });
        await Qvtctl("rollout start plain 2.0.0 --step-time 1h");
        Assert.InRange((await RolloutOf("plain")).Rollout.ActorTypes[0].Baseline.Actors, 20u, 31u);
    }

    [Fact]
    public async Task GrainsFollowAnOverflowThereAndBack()
    {
        TestSilo a = await Start("a");
        await Start("spare");
        await Qvtctl("rollout start local 9.0.0 --step-time 1h");
        await Operate("rollout rollback local");
        TestSilo b = await Start("b", "2.0.0");
        await a.Ask("local", Keys);

        await Operate("silo cordon spare");
        await a.Get<TrackerLink>()
            .Watch.WaitAsync(snapshot => snapshot.ActorType("local").Overflow is not null)
            .WaitAsync(Wait.Patience);
        string[] found = await Task.WhenAll(
            Keys.Select(async key => (await Tracker.FindAsync("local", key)).Silos.Single().SiloId)
        );
        Assert.InRange(found.Count("b".Equals), 1, Keys.Length - 1);
        await Wait.Until(() => a.Moves("moved") == found.Count("b".Equals));
        Assert.Equal(found.Select(silo => (silo, 2)), await a.Ask("local", Keys));

        await Operate("silo uncordon spare");
        await Wait.Until(() => b.Moves("moved") == found.Count("b".Equals));
        Assert.All(await a.Ask("local", Keys), answer => Assert.True(answer is (not "b", 3), $"{answer}"));
    }

    [Fact]
    public async Task AGrainWhoseVersionHasNoSiloGoesToTheNextInTheOrder()
    {
        TestSilo a = await Start("a");
        await Start("b", "2.0.0");
        await Qvtctl("rollout start random 2.0.0 --from 1.0.0 --steps 1%,100% --step-time 1h");
        await Operate("silo cordon a");
        Assert.All(await a.Ask("random", Keys), answer => Assert.Equal("b", answer.Silo));
        await Start("c", "3.0.0");
        await Operate("rollout rollback random");
        Assert.All(await a.Ask("random", Keys.Select(key => $"new-{key}")), answer => Assert.Equal("c", answer.Silo));
    }

    [Theory]
    [InlineData(0.001, true)]
    [InlineData(30, false)]
    public async Task ASlowerVersionIsBadUnlessItIsFastEnough(double fastEnoughSeconds, bool isBad)
    {
        void Configure(QuarkVersionOptions options) =>
            (options.FastEnough, options.LeaseTime) = (
                TimeSpan.FromSeconds(fastEnoughSeconds),
                TimeSpan.FromSeconds(9)
            );
        TestSilo a = await Start("a", "1.0.0", Configure);
        TestSilo b = await Start("b", "2.0.0", Configure);
        b.Script.OnCall = _ => Task.Delay(TimeSpan.FromSeconds(2));

        // The tracker does not judge the speed of calls in the first quarter of a short step.
        await Operate("rollout start plain 2.0.0 --steps 50%:12s,51%:1h,100%:1h");
        await Wait.Until(async () =>
        {
            await a.Ask("plain", Enumerable.Range(0, 500).Select(number => $"{number}"));
            Rollout rollout = (await RolloutOf("plain")).Rollout;
            return isBad
                ? rollout is { State: RolloutState.RolledBack, Decision.Verdict: Verdict.Slower }
                : rollout.Step == 1;
        });
    }

    [Fact]
    public async Task ANewSiloGetsOnlyItsShareWhileTheTrackerIsAway()
    {
        TestSilo a = await Start("a");
        await Operate("rollout start random 2.0.0 --steps 30%,100% --step-time 1h");
        Tracker.Kill();
        await Start("b", "2.0.0");
        Assert.Equal(
            Keys.Select(key => (RolloutSlots.Takes(1, 3000, RolloutSlots.Slot("random", key)) ? "b" : "a", 1)),
            await a.Ask("random", Keys)
        );
    }

    [Fact]
    public async Task AGrainStaysWithACallerThatNeedsTheNewInterface()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0", interfaceVersion: 2);
        await b.Ask("random", Keys);
        await Operate("rollout start plain 2.0.0 --steps 1%,100% --step-time 1h");
        Assert.All(await b.Ask("plain", Keys), answer => Assert.Equal(("b", 1), answer));

        // When grains of another type have moved, the silo has looked at all of its grains.
        await Operate("rollout start random 1.0.0 --steps 100% --step-time 1h");
        await Wait.Until(() => b.Moves("moved") >= Keys.Length);
        Assert.All(await a.Ask("plain", Keys), answer => Assert.Equal(("b", 2), answer));
    }

    [Fact, Trait("Length", "soak")]
    public async Task AVersionThatNobodyCallsForTenMinutesIsRetirable()
    {
        TestSilo a = await Start("a");
        await Start("b", "2.0.0");
        await Start("c", "3.0.0");
        for (int minute = 0; minute < 11; minute++)
        {
            await a.Ask("local", Keys);
            await Task.Delay(TimeSpan.FromMinutes(1));
        }
        Assert.Matches(@"(?s)3\.0\.0 +CURRENT.*2\.0\.0 +RETIRABLE.*1\.0\.0 +IN_USE", await Qvtctl("versions local"));
    }
}
