using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;
using Orleans.Transactions;
using Quark.Version.Orleans;
using Quark.Version.V1;

namespace Tests;

/// <summary>
/// Version 1.0.0 is good. Version 2.0.0 lacks a service, and has another method in <see cref="IChanging"/>.
/// </summary>
public sealed class BadBuildTests : CountingTest
{
    [Fact]
    public async Task EachKindOfBadBuildIsRolledBack()
    {
        TestSilo a = await Start("a", "1.0.0", options => options.LeaseTime = TimeSpan.FromSeconds(9));
        TestSilo b = await Start("b", "2.0.0", options =>
            (options.LeaseTime, options.HangTime) = (TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(2))
        );
        b.Script.OnCall = key => key.StartsWith("hanging") ? new TaskCompletionSource().Task : throw new IOException();
        Dictionary<string, Func<string, Task>> kinds = new()
        {
            ["booking"] = key => Risky(a, "booking", key).Book(),
            ["counting"] = key => Risky(a, "counting", key).Count(1).ToListAsync().AsTask(),
            ["unbuilt"] = key => Risky(a, "unbuilt", key).Call(),
            ["hanging"] = key => Risky(a, "hanging", $"hanging-{key}").Call(),
            ["changing"] = key => Changing(a, key).OnlyOld(),
        };
        foreach (string type in kinds.Keys)
        {
            await Operate($"rollout start {type} 2.0.0 --steps 50%,100% --step-time 1h");
        }

        int round = 0;
        await Wait.Until(async () =>
        {
            round++;
            foreach (var (type, call) in kinds.ToArray())
            {
                if (
                    (await RolloutOf(type)).Rollout is
                    { State: RolloutState.RolledBack, Decision.Verdict: Verdict.FailsMore }
                )
                {
                    kinds.Remove(type);
                }
                Task.WhenAll(Keys.Take(10).Select(key => call($"{key}-{round}"))).Ignore();
            }

            await Task.Delay(200);
            return kinds.Count == 0;
        });
    }

    [Fact]
    public async Task OnlyFaultsOfTransactionsAndEnumerationsCountAndEachOnce()
    {
        TestSilo a = await Start("a", "1.0.0", options =>
            options.IsFailure = error => error is not (ArgumentException or OperationCanceledException)
        );
        await Operate("rollout start booking counting 2.0.0 --step-time 1h");
        await Risky(a, "booking", "good").Book();
        Assert.Equal([1, 2], await Risky(a, "counting", "good").Count(2).WithBatchSize(1).ToListAsync());

        // A fault, an exception of the application's contract, a conflict between transactions, and a cancellation.
        foreach (
            Exception error in new Exception[]
            {
                new IOException(),
                new ArgumentException(),
                new OrleansCascadingAbortException("1", "2"),
                new OperationCanceledException(),
            }
        )
        {
            a.Script.OnCall = _ => throw error;
            await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(
                Risky(a, "booking", error.GetType().Name).Book
            );
            await Assert.ThrowsAnyAsync<Exception>(() => Risky(a, "counting", "bad").Count(1).ToListAsync().AsTask());
        }

        await Counted(a, "booking", calls: 5, failed: 1);
        Assert.Equal(1ul, (await Counts(a, "counting", seen => seen.Failed > 0)).Failed);
    }

    [Fact]
    public async Task ACancellationIsAFailureUnlessTheCallerCancelledOrTheGrainLeaves()
    {
        TestSilo a = await Start("a");
        await Operate("rollout start counting 2.0.0 --step-time 1h");
        a.Script.OnCall = _ => Task.FromCanceled(new CancellationToken(canceled: true));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(Risky(a, "counting", "gives up").Call);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            Risky(a, "counting", "gives up").Count(1).ToListAsync().AsTask()
        );
        await Counted(a, "counting", calls: 2, failed: 2);

        using var cancel = new CancellationTokenSource();
        a.Script.OnCall = _ => Task.Run(cancel.Cancel);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            Risky(a, "counting", "cancelled").Await(cancel.Token)
        );
        await Counted(a, "counting", calls: 3, failed: 2);

        // The second exception is that of HttpClient's time-out.
        foreach (
            Exception error in new[]
            {
                new TaskCanceledException(),
                new TaskCanceledException("", new TimeoutException()),
            }
        )
        {
            a.Script.OnCall = _ =>
            {
                a.Get<IGrainContextAccessor>()
                    .GrainContext!.Deactivate(new(DeactivationReasonCode.ApplicationRequested, ""));
                throw error;
            };
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                Risky(a, "counting", $"leaves {error.InnerException is null}").Call
            );
        }
        await Counted(a, "counting", calls: 5, failed: 3);
    }

    [Fact]
    public async Task AnEnumerationThatWaitsDoesNotHang()
    {
        TestSilo a = await Start("a", "1.0.0", options => options.HangTime = TimeSpan.FromMilliseconds(1));
        await Operate("rollout start counting 2.0.0 --step-time 1h");
        a.Script.OnCall = _ => Task.Delay(100);
        Assert.Equal([1], await Risky(a, "counting", "slow").Count(1).ToListAsync());
        Assert.Equal(0ul, (await Counts(a, "counting", seen => seen.Calls > 0)).Failed);
    }

    [Fact]
    public async Task AFailedStartAndAnUnknownMethodCountOnceAndOnlyAgainstTheNewBuild()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        await Operate("rollout start changing unbuilt unstarted 2.0.0 --steps 50%,100% --step-time 1h");

        await Assert.ThrowsAsync<TypeLoadException>(Changing(a, KeyOn("b", "changing")).OnlyOld);
        await Assert.ThrowsAsync<TypeLoadException>(Changing(b, KeyOn("a", "changing")).OnlyNew);
        await Changing(a, KeyOn("a", "changing")).OnlyOld();
        await Assert.ThrowsAnyAsync<Exception>(Risky(b, "unbuilt", KeyOn("b", "unbuilt")).Call);
        await Assert.ThrowsAnyAsync<Exception>(Risky(b, "unstarted", "worker").Call);

        await Counted(b, "changing", calls: 2, failed: 2);
        await Counted(a, "changing", calls: 1, failed: 0);
        await Counted(b, "unbuilt", calls: 1, failed: 1);
        await Counted(b, "unstarted", calls: 1, failed: 1);
    }

    // A silo without the package sets no mark.
    [Fact]
    public async Task AnUnknownMethodCountsIfTheOldSiloSetsNoMark()
    {
        await StartHost("a", silo => Configure(silo, "1.0.0"));
        TestSilo b = await Start("b", "2.0.0");
        await Qvtctl("rollout start changing 2.0.0 --from 1.0.0 --steps 50%,100% --step-time 1h");
        await CatchUp(b.Get<TrackerLink>().Watch);

        await Assert.ThrowsAsync<TypeLoadException>(Changing(b, KeyOn("a", "changing")).OnlyNew);
        await Counted(b, "changing", calls: 1, failed: 1);
    }

    protected override void Configure(ISiloBuilder silo, string version)
    {
        silo.UseTransactions();
        silo.AddStartupTask(
            (services, _) =>
                Forget(services, version == "1.0.0" ? nameof(IChanging.OnlyNew) : nameof(IChanging.OnlyOld))
        );
        if (version == "1.0.0")
        {
            silo.Services.AddSingleton<Forgotten>();
        }
    }

    /// <summary>
    /// Takes the method's aliases from Orleans, so that the silo reads messages as a build without the method does.
    /// </summary>
    private static Task Forget(IServiceProvider services, string method)
    {
        CompoundTypeAliasTree aliases = services
            .GetRequiredService<IOptions<TypeManifestOptions>>()
            .Value.CompoundTypeAliases;
        Type request = typeof(IChanging)
            .Assembly.GetTypes()
            .Single(type =>
                type.Name.StartsWith($"Invokable_{nameof(IChanging)}_")
                && ((IInvokable)Activator.CreateInstance(type)!).GetMethodName() == method
            );
        foreach (var alias in request.GetCustomAttributes<CompoundTypeAliasAttribute>())
        {
            _ = alias.Components.Aggregate(aliases, (tree, key) =>
                key is Type type ? tree.Add(type) : tree.Add((string)key)
            );
        }
        return Task.CompletedTask;
    }

    private static IRisky Risky(TestSilo silo, string type, string key) =>
        silo.Get<IGrainFactory>().GetGrain<IRisky>(GrainId.Create(type, key));

    private static IChanging Changing(TestSilo silo, string key) => silo.Get<IGrainFactory>().GetGrain<IChanging>(key);
}
