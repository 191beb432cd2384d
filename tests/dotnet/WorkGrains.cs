using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Transactions.Abstractions;

namespace Tests;

public interface IListener : IGrainObserver
{
    Task Hear();
}

public interface IBusy : IProbe
{
    /// <summary>Starts the grain's timer, or changes it.</summary>
    Task SetTimer(TimeSpan dueTime, TimeSpan period);

    Task DisposeTimer();

    Task StartObsoleteTimer();

    Task<int> Ticks();

    Task Subscribe(IListener listener);

    Task Publish();

    /// <summary>Never ends.</summary>
    IAsyncEnumerable<int> Numbers();

    Task CallPartner();
}

/// <summary>The key says which timer the grain makes in <c>OnActivateAsync</c>.</summary>
[PreferLocalPlacement]
public sealed class BusyGrain : Probe, IBusy
{
    private IGrainTimer? timer;
    private IListener? listener;
    private int ticks;

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        this.GetPrimaryKeyString() switch
        {
            "ticks-from-start" => SetTimer(TimeSpan.FromHours(1), TimeSpan.FromHours(1)),
            "armed-by-call" => SetTimer(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan),
            _ => Task.CompletedTask,
        };

    public Task SetTimer(TimeSpan dueTime, TimeSpan period)
    {
        timer?.Change(dueTime, period);
        timer ??= this.RegisterGrainTimer(() => Task.FromResult(++ticks), dueTime, period);
        return Task.CompletedTask;
    }

    public Task DisposeTimer()
    {
        timer?.Dispose();
        return Task.CompletedTask;
    }

#pragma warning disable CS0618 // Many applications still use it.
    public Task StartObsoleteTimer() =>
        Task.FromResult(RegisterTimer(_ => Task.CompletedTask, this, TimeSpan.FromHours(1), TimeSpan.FromHours(1)));
#pragma warning restore CS0618

    public Task<int> Ticks() => Task.FromResult(ticks);

    public Task Subscribe(IListener listener) => Task.FromResult(this.listener = listener);

    public Task Publish() => listener!.Hear();

    public async IAsyncEnumerable<int> Numbers()
    {
        for (int number = 1; ; number++)
        {
            await Task.Yield();
            yield return number;
        }
    }

    public Task CallPartner() =>
        GrainFactory.GetGrain<IProbe>(GrainId.Create("random", this.GetPrimaryKeyString())).Ask();
}

public interface IAccount : IProbe
{
    /// <summary>Returns the new balance. With 0, it only reads.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> Add(int amount);
}

public interface ITeller : IGrainWithStringKey
{
    /// <summary>Reads one account, writes two, and runs <see cref="Script.OnCall"/> before it commits.</summary>
    [Transaction(TransactionOption.Create)]
    Task Transfer();
}

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)]
    public int Amount { get; set; }
}

[PreferLocalPlacement]
public sealed class AccountGrain([TransactionalState("balance")] ITransactionalState<Balance> balance) : Probe, IAccount
{
    public Task<int> Add(int amount) =>
        amount == 0
            ? balance.PerformRead(state => state.Amount)
            : balance.PerformUpdate(state => state.Amount += amount);
}

[StatelessWorker]
public sealed class TellerGrain : Grain, ITeller
{
    public async Task Transfer()
    {
        await GrainFactory.GetGrain<IAccount>("read").Add(0);
        await GrainFactory.GetGrain<IAccount>("from").Add(-5);
        await GrainFactory.GetGrain<IAccount>("to").Add(5);
        await ServiceProvider.GetRequiredService<Script>().OnCall("teller");
    }
}
