namespace Shop;

/// <summary>Each visitor calls a new cart. Every third one makes the chosen call, and the others only look.</summary>
public sealed class Visitors(IGrainFactory grains, string chosenCall)
{
    private int failures;

    /// <summary>Calls until stdin ends. Then it prints the number of calls, and how many of them failed.</summary>
    public async Task Run()
    {
        Task end = Task.Run(Console.In.ReadToEnd);
        List<Task> visits = [];

        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!end.IsCompleted && await timer.WaitForNextTickAsync())
        {
            visits.Add(Visit(visits.Count % 3 == 0 ? chosenCall : "look"));
        }

        await Task.WhenAll(visits);
        Console.WriteLine($"{visits.Count} {failures}");
    }

    private static async Task CancelAfter(TimeSpan time, Func<CancellationToken, Task> call)
    {
        using var patience = new CancellationTokenSource(time);
        await call(patience.Token);
    }

    private async Task Visit(string call)
    {
        try
        {
            await Call(grains.GetGrain<ICart>(Guid.NewGuid()), call);
        }
        catch (Exception error)
        {
            if (Interlocked.Increment(ref failures) == 1)
            {
                Console.Error.WriteLine($"the first failure: {error.Message}");
            }
        }
    }

    private Task Call(ICart cart, string call) =>
        call switch
        {
            "look" => cart.Look(),
            "order" => cart.Order(),
            "order-or-cancel" => CancelAfter(TimeSpan.FromSeconds(3), cart.Order),
            "items" => cart.Items().WithBatchSize(1).ToListAsync().AsTask(),
            "add" => cart.Add(new Line(Item: "tea")),
#if !CHANGED
            "pay" => cart.Pay(),
#endif
            "watch" => CancelAfter(TimeSpan.FromMilliseconds(200), cart.Watch),
            "reserve" => ReserveWithRetry(cart),
            _ => throw new ArgumentException($"there is no call {call}"),
        };

    private async Task ReserveWithRetry(ICart cart)
    {
        try
        {
            await cart.Reserve(attempt: 1);
        }
        catch (IOException)
        {
            await cart.Reserve(attempt: 2);
            Interlocked.Increment(ref failures);
        }
    }
}
