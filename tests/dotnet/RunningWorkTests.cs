using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Quark.Version.Orleans;

namespace Tests;

public sealed class RunningWorkTests : SiloTest
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly string[] Accounts = ["read", "from", "to"];
    private readonly TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task ARolloutEndsNoTimerAndNoObserver()
    {
        TestSilo a = await Start("a", configure: OneAtATime);
        await Start("b", "2.0.0");

        var listener = new Listener();
        await Busy(a, "ticking").SetTimer(TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
        await Busy(a, "once").SetTimer(Hour, Timeout.InfiniteTimeSpan);
        await Busy(a, "armed-by-call").SetTimer(Hour, Hour);
        await Busy(a, "ticks-from-start").SetTimer(Hour, Hour);
        await Busy(a, "obsolete").StartObsoleteTimer();
        await Busy(a, "observed").Subscribe(a.Get<IGrainFactory>().CreateObjectReference<IListener>(listener));

        await RollOut(a, "busy");

        string[] held = ["ticking", "once", "armed-by-call", "obsolete", "observed"];
        Assert.All(await a.Ask("busy", held), answer => Assert.Equal("a", answer.Silo));
        await AreOn("b", a, "busy", "ticks-from-start");
        int ticks = await Busy(a, "ticking").Ticks();
        await Wait.Until(async () => await Busy(a, "ticking").Ticks() > ticks);
        await Busy(a, "observed").Publish();
        Assert.True(listener.HasHeard);

        await Busy(a, "ticking").DisposeTimer();
        await Busy(a, "once").SetTimer(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        await Busy(a, "armed-by-call").SetTimer(Timeout.InfiniteTimeSpan, Hour);
        await AreOn("b", a, "busy", "ticking", "once", "armed-by-call");

        await Qvtctl("silo drain a");
        await AreOn("b", a, "busy", held);
    }

    [Theory]
    [InlineData("rollout")]
    [InlineData("drain")]
    public async Task AMoveWaitsForTransactionsAndEnumerations(string cause)
    {
        TestSilo a = await Start("a", configure: options =>
            (options.MovesAtOnce, options.MoveTimeout) = (1, Wait.Patience)
        );
        await Start("b", "2.0.0");
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        a.Script.OnCall = key => key == "teller" && reached.TrySetResult() ? gate.Task : Task.CompletedTask;
        Task transfer = a.Get<IGrainFactory>().GetGrain<ITeller>("teller").Transfer();
        await await Task.WhenAny(reached.Task, transfer);
        IAsyncEnumerator<int> numbers = Busy(a, "feed").Numbers().GetAsyncEnumerator();
        await numbers.MoveNextAsync();

        await MoveOthers(
            a,
            cause == "drain" ? "silo drain a" : "rollout start local account busy 2.0.0 --steps 100% --step-time 1h"
        );
        await numbers.MoveNextAsync();
        Assert.Equal(2, numbers.Current);
        gate.SetResult();
        await transfer;
        await numbers.DisposeAsync();

        // These grains get no more calls, and their sessions last longer than this wait.
        await Wait.Until(() => a.Script.Left.Count == Keys.Length + Accounts.Length + 1);
        int[] balances = await Task.WhenAll(
            Accounts.Select(key => a.Get<IGrainFactory>().GetGrain<IAccount>(key).Add(0))
        );
        Assert.Equal([0, -5, 5], balances);
    }

    [Fact]
    public async Task OnlyADrainOrARollbackEndsWorkThatGoesOn()
    {
        void Impatient(QuarkVersionOptions options) =>
            (options.MovesAtOnce, options.MoveTimeout) = (1, TimeSpan.FromMilliseconds(200));
        TestSilo a = await Start("a", configure: Impatient);
        await Start("b", "2.0.0", Impatient);

        IAsyncEnumerator<int> old = Busy(a, "old").Numbers().GetAsyncEnumerator();
        await old.MoveNextAsync();

        await Operate("rollout start busy 2.0.0 --steps 100% --step-time 1h");
        IAsyncEnumerator<int> fresh = Busy(a, "fresh").Numbers().GetAsyncEnumerator();
        await fresh.MoveNextAsync();
        await Busy(a, "fresh").SetTimer(Hour, Hour);

        await Task.Delay(TimeSpan.FromSeconds(1)); // several times MoveTimeout
        Assert.True(await old.MoveNextAsync());
        Assert.Equal("b", (await Busy(a, "fresh").Ask()).Silo);

        await Operate("rollout rollback busy");
        await AreOn("a", a, "busy", "fresh");
        await Assert.ThrowsAsync<EnumerationAbortedException>(() => fresh.MoveNextAsync().AsTask());
        await Qvtctl("silo drain a");
        await AreOn("b", a, "busy", "old");
    }

    [Fact]
    public void AnAbandonedSessionExpires()
    {
        var work = new RunningWork();
        var session = new Session(Guid.NewGuid());
        work.Open(session, Hour);
        Assert.True(work.HasSessions);
        work.Open(session, TimeSpan.Zero);
        Assert.False(work.HasSessions);
    }

    [Fact]
    public async Task SettingsChooseWhichGrainsARolloutMoves()
    {
        IConfiguration settings = new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?>
                {
                    ["MovesAtOnce"] = "1",
                    ["RolloutMoves"] = "None",
                    ["RolloutMovesByType:busy"] = "All",
                    ["RolloutMovesByType:local"] = "Safe",
                }
            )
            .Build();
        TestSilo a = await Start("a", configure: settings.Bind);
        await a.Ask("plain", Keys);
        await Busy(a, "timer").SetTimer(Hour, Hour);
        await Start("b", "2.0.0", settings.Bind);
        await RollOut(a, "plain busy");

        await AreOn("b", a, "busy", "timer");
        Assert.All(await a.Ask("plain", Keys), answer => Assert.Equal(("a", 2), answer));
        Assert.Equal(("b", 1), await a.Grain("plain", "new").Ask());
        await Operate("rollout rollback plain");
        await AreOn("a", a, "plain", "new");

        Assert.Contains(
            "Safe, None or All",
            Assert
                .Throws<ArgumentException>(new QuarkVersionOptions { RolloutMoves = (RolloutMoves)7 }.Validate)
                .Message
        );
    }

    public override ValueTask DisposeAsync()
    {
        gate.TrySetResult(); // If a test has failed, its silo would wait for the call for good.
        return base.DisposeAsync();
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        silo.UseTransactions()
            .Configure<TransactionalStateOptions>(options => options.LockTimeout = Wait.Patience)
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Wait.Patience);

    private static void OneAtATime(QuarkVersionOptions options) => options.MovesAtOnce = 1;

    private static IBusy Busy(TestSilo silo, string key) => silo.Get<IGrainFactory>().GetGrain<IBusy>(key);

    private static Task AreOn(string name, TestSilo caller, string type, params string[] keys) =>
        Wait.Until(
            async () => (await caller.Ask(type, keys)).All(answer => answer.Silo == name),
            $"{string.Join(", ", keys)} on {name}"
        );

    private Task RollOut(TestSilo silo, string types) =>
        MoveOthers(silo, $"rollout start local {types} 2.0.0 --steps 100% --step-time 1h");

    /// <summary>
    /// A silo begins with its coldest grains.
    /// So when the grains of this method have left, it has looked at the earlier ones.
    /// </summary>
    private async Task MoveOthers(TestSilo silo, string command)
    {
        await silo.Ask("local", Keys);
        await Operate(command);
        await AreOn("b", silo, "local", Keys);
    }

    private sealed class Listener : IListener
    {
        public bool HasHeard { get; private set; }

        public Task Hear() => Task.FromResult(HasHeard = true);
    }
}
