using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace Tests.Scenes;

public interface IWallet : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task Add(int amount);

    /// <summary>Moves one coin to the other wallet.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<string> Pay(IWallet other);

    [Transaction(TransactionOption.Create)]
    Task<int> Coins();
}

/// <summary>Is a stateless worker that begins the transaction.</summary>
public interface ICashier : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Create)]
    Task<string> Transfer(IWallet from, IWallet to);
}

public sealed class WalletGrain([TransactionalState("coins")] ITransactionalState<Balance> coins) : SceneGrain, IWallet
{
    public Task Add(int amount) => coins.PerformUpdate(state => state.Amount += amount);

    public async Task<string> Pay(IWallet other)
    {
        await Add(-1);
        Build.ThrowIf(Fault.GrainsThrow);
        await other.Add(1);
        return Build.Name;
    }

    public Task<int> Coins() => coins.PerformRead(state => state.Amount);
}

[StatelessWorker]
public sealed class CashierGrain : SceneGrain, ICashier
{
    public async Task<string> Transfer(IWallet from, IWallet to)
    {
        await from.Add(-1);
        Build.ThrowIf(Fault.WorkersThrow);
        await to.Add(1);
        return Build.Name;
    }
}
