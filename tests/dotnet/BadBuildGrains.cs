using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace Tests;

public interface IRisky : IGrainWithStringKey
{
    Task Call();

    /// <summary>Runs until the caller cancels it.</summary>
    Task Await(CancellationToken cancel);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task Book();

    IAsyncEnumerable<int> Count(int upTo);

    /// <summary>The name of the grain's silo. It waits for the grain's other calls.</summary>
    Task<string> Where();
}

public interface IChanging : IGrainWithStringKey
{
    Task OnlyOld();

    Task OnlyNew();
}

[GenerateSerializer]
public sealed class Bookings
{
    [Id(0)]
    public int Count { get; set; }
}

/// <summary>Each kind of call runs the silo's <see cref="Script.OnCall"/>.</summary>
public abstract class Risky(Script script) : Grain, IRisky
{
    public Task Call() => script.OnCall(this.GetPrimaryKeyString());

    public async Task Await(CancellationToken cancel)
    {
        await Call();
        await Task.Delay(Timeout.Infinite, cancel);
    }

    public virtual Task Book() => Call();

    public async IAsyncEnumerable<int> Count(int upTo)
    {
        for (int number = 1; number <= upTo; number++)
        {
            await Task.Yield();
            await Call();
            yield return number;
        }
    }

    public Task<string> Where() =>
        Task.FromResult(((ILocalSiloDetails)ServiceProvider.GetService(typeof(ILocalSiloDetails))!).Name);
}

public sealed class BookingGrain(Script script, [TransactionalState("bookings")] ITransactionalState<Bookings> bookings)
    : Risky(script)
{
    public override async Task Book()
    {
        await bookings.PerformUpdate(state => state.Count++);
        await Call();
    }
}

public sealed class CountingGrain(Script script) : Risky(script);

public sealed class HangingGrain(Script script) : Risky(script);

/// <summary>A service that a bad build does not register.</summary>
public sealed class Forgotten;

public sealed class UnbuiltGrain : Risky
{
    public UnbuiltGrain(Script script, Forgotten service)
        : base(script) => GC.KeepAlive(service);
}

[StatelessWorker(1)]
public sealed class UnstartedGrain(Script script, IServiceProvider services) : Risky(script)
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        services.GetService(typeof(Forgotten)) is null ? throw new IOException() : Task.CompletedTask;
}

public sealed class ChangingGrain : Grain, IChanging
{
    public Task OnlyOld() => Task.CompletedTask;

    public Task OnlyNew() => Task.CompletedTask;
}
