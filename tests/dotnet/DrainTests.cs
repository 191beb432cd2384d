using Quark.Version.V1;

namespace Tests;

public sealed class DrainTests : SiloTest
{
    private readonly TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task TheColdestGrainsMoveFirstAndTheTrackerSeesTheProgress()
    {
        TestSilo a = await Start("a", configure: options =>
            (options.MovesAtOnce, options.MoveTimeout) = (1, Wait.Patience)
        );
        await Start("b");
        await a.Ask("local", Keys);
        await a.Grain("worker", "stateless").Ask();

        long now = Environment.TickCount64;
        await Wait.Until(() => Environment.TickCount64 > now);
        string[] hot = Keys[..10];
        await a.Ask("local", hot);
        a.Script.OnDeactivate = key => hot.Contains(key) ? gate.Task : Task.CompletedTask;

        Task<string> drain = Qvtctl("silo drain a --wait");
        await Wait.Until(async () => await DrainOf("a") is { Actors: 10 } && a.Script.Left.Count == 21);
        gate.SetResult();
        Assert.Contains("EMPTY", await drain);
        Assert.All(await a.Ask("local", hot), answer => Assert.Equal(("b", 3), answer));
        Assert.Equal(("b", 1), await a.Grain("worker", "stateless").Ask());
    }

    [Fact]
    public async Task GrainsThatCannotMoveAreCountedAndHoldNobodyUp()
    {
        TestSilo a = await Start("a", configure: options => options.MoveTimeout = TimeSpan.FromSeconds(5));
        TestSilo b = await Start("b");
        await a.Ask("local", ["throws", "hangs", "moves"]);

        // b gets an address that will be out of date. Just after b has joined, Orleans' default directory may miss the
        // grain. The cordon keeps b from activating the grain a second time.
        await Operate("silo cordon b");
        Assert.Equal(("a", 2), await b.Grain("local", "throws").Ask());
        await Operate("silo uncordon b");

        a.Script.OnDeactivate = key =>
            key switch
            {
                "throws" => throw new IOException(),
                "hangs" => gate.Task,
                _ => Task.CompletedTask,
            };

        await Qvtctl("silo drain a");
        await Wait.Until(() => a.Moves("moved") + a.Moves("deactivated") + a.Moves("stuck") >= 3);
        Assert.Equal((1, 1, 1), (a.Moves("moved"), a.Moves("deactivated"), a.Moves("stuck")));
        Assert.NotEqual(DrainPhase.Empty, (await DrainOf("a"))?.Phase);

        gate.SetResult();
        await Wait.Until(async () => await DrainOf("a") is { Phase: DrainPhase.Empty });
        Assert.Equal([("b", 1), ("b", 2), ("b", 2)], await b.Ask("local", ["throws", "hangs", "moves"]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ABusyGrainTakesCallsUntilItIsIdle(bool isCancelled)
    {
        TestSilo a = await Start("a", configure: options => options.MoveTimeout = Wait.Patience);
        await Start("b");

        int calls = 0;
        a.Script.OnCall = _ => Interlocked.Increment(ref calls) == 1 ? gate.Task : Task.CompletedTask;
        Task longCall = a.Grain("local", "busy").Ask();
        await Wait.Until(() => calls == 1);

        await a.Ask("local", Keys);
        await Qvtctl("silo drain a");
        await Wait.Until(() => a.Moves("moved") == Keys.Length);

        Assert.Equal(("a", 1), await a.Grain("local", "busy").Ask());
        if (isCancelled)
        {
            await Operate("drain cancel a");
        }

        gate.SetResult();
        await longCall;
        Assert.Equal((isCancelled ? "a" : "b", 3), await a.Grain("local", "busy").Ask());
    }

    [Fact]
    public async Task TheLastSiloThatServesCallsIsNeeded()
    {
        TestSilo a = await Start("a");
        await a.Ask("plain", Keys);
        await Wait.Until(async () => (await Qvtctl("versions plain")).Contains("orleans"));
        Assert.Contains(
            "ended with 11",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => Qvtctl("silo drain a --wait"))).Message
        );
    }
}
