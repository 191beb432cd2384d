using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Tests;

public sealed class HungGrainTests : SiloTest
{
    private readonly LogLines log = new();

    [Fact]
    public async Task ARollbackRescuesGrainsThatHang()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0", options =>
            (options.HangTime, options.MoveTimeout) = (TimeSpan.FromSeconds(2), TimeSpan.FromMilliseconds(100))
        );
        IRisky[] grains = await PutOnTheNewSilo(a, Keys);

        int hanging = 0;
        b.Script.OnCall = _ =>
        {
            Interlocked.Increment(ref hanging);
            return new TaskCompletionSource().Task;
        };
        Task[] calls = [.. grains.Select(grain => grain.Call())];
        await Wait.Until(() => hanging == grains.Length);

        await Operate("rollout rollback hanging");
        foreach (Task call in calls)
        {
            Assert.Contains("which was rolled back", (await Assert.ThrowsAsync<TimeoutException>(() => call)).Message);
        }

        await Wait.Until(() => !b.Get<Quark.Version.Orleans.Activations>().All.Any());
        Assert.All(await Task.WhenAll(grains.Select(grain => grain.Where())), silo => Assert.Equal("a", silo));
        Assert.Equal(0, b.Moves("stuck"));
    }

    [Fact]
    public async Task ASiloWithAGrainThatBlocksItsThreadAsksForItsStopAndDoesNotWaitForTheGrain()
    {
        TestSilo a = await Start("a");
        TestSilo b = await Start("b", "2.0.0", options =>
            (options.HangTime, options.MoveTimeout, options.DrainTime) = (
                TimeSpan.FromMilliseconds(100),
                TimeSpan.FromMilliseconds(100),
                TimeSpan.FromHours(1)
            )
        );
        IRisky grain = (await PutOnTheNewSilo(a, ["blocked"])).Single();

        TaskCompletionSource blocks = new(TaskCreationOptions.RunContinuationsAsynchronously),
            release = new();
        b.Script.OnCall = _ =>
        {
            blocks.SetResult();
            release.Task.Wait();
            return Task.CompletedTask;
        };

        try
        {
            grain.Call().Ignore();
            await blocks.Task.WaitAsync(Wait.Patience);
            await Operate("rollout rollback hanging");
            await log.Shows("Stop the silo b.");
            await b.Host.StopAsync().WaitAsync(Wait.Patience);
            await Wait.Until(() =>
                grain.Where().ContinueWith(asked => asked is { IsCompletedSuccessfully: true, Result: "a" })
            );
        }
        finally
        {
            release.SetResult();
        }
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Wait.Patience)
            .Services.AddSingleton<ILoggerProvider>(log);

    private async Task<IRisky[]> PutOnTheNewSilo(TestSilo caller, string[] keys)
    {
        await Operate("rollout start hanging 2.0.0 --steps 100% --step-time 1h");
        IRisky[] grains =
        [
            .. keys.Select(key => caller.Get<IGrainFactory>().GetGrain<IRisky>(GrainId.Create("hanging", key))),
        ];
        Assert.All(await Task.WhenAll(grains.Select(grain => grain.Where())), silo => Assert.Equal("b", silo));
        return grains;
    }
}
