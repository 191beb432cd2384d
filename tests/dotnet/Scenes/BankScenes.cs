namespace Tests.Scenes;

/// <summary>
/// Each transfer is a transaction.
/// A customer has two wallets of their own, so no transfer is aborted because of another.
/// </summary>
[Trait("Length", "soak")]
public sealed class BankScenes(ITestOutputHelper output) : Scene(output)
{
    private const int Customers = 60;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AGoodReleaseAbortsNoTransfer(bool byWorker)
    {
        await StartOld();
        AddCustomers(byWorker);
        await Release(Build.Unchanged, "25%:10s,50%:10s,100%:10s");
        await Completes();
        await EachAnsweredTransferIsBooked();
    }

    [Theory]
    [InlineData(Fault.GrainsThrow)]
    [InlineData(Fault.WorkersThrow)]
    public async Task ABrokenTransferIsRolledBackAndLosesNoCoin(Fault fault)
    {
        await StartOld();
        AddCustomers(byWorker: fault == Fault.WorkersThrow);
        await Release(Build.With(fault));
        await IsRolledBack(inStep: 1);
        await EachAnsweredTransferIsBooked();
    }

    private IWallet Wallet(string kind, int customer) => Grains.GetGrain<IWallet>($"{kind}-{customer}");

    private void AddCustomers(bool byWorker) => Load.Add(Customers, perSecond: 30, customer =>
        {
            var (from, to) = (Wallet("from", customer), Wallet("to", customer));
            return byWorker ? Grains.GetGrain<ICashier>(0).Transfer(from, to) : from.Pay(to);
        });

    private async Task EachAnsweredTransferIsBooked()
    {
        await Load.Finish();
        Assert.Equal((-Load.Answers, Load.Answers), (await CoinsIn("from"), await CoinsIn("to")));
    }

    private async Task<int> CoinsIn(string kind) =>
        (await Task.WhenAll(Enumerable.Range(0, Customers).Select(customer => Wallet(kind, customer).Coins()))).Sum();
}
