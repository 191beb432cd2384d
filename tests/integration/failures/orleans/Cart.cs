using System.Diagnostics;
using Microsoft.Extensions.Configuration;

namespace Shop;

#if CHANGED
[GenerateSerializer]
public sealed record Line(int Count = 1, string Item = "");
#else
[GenerateSerializer]
public sealed record Line(string Item);
#endif

public interface ICart : IGrainWithGuidKey
{
    Task Look();

    /// <summary>Has the silo's fault.</summary>
    Task Order(CancellationToken cancel = default);

    /// <summary>Has the silo's fault after its first element.</summary>
    IAsyncEnumerable<string> Items();

    /// <summary>The changed build cannot read this argument.</summary>
    Task Add(Line line);

#if !CHANGED
    Task Pay();
#endif

    /// <summary>Runs until the caller cancels it.</summary>
    Task Watch(CancellationToken cancel);

    /// <summary>The first attempt fails in each build.</summary>
    Task Reserve(int attempt);
}

public sealed class CartGrain(IConfiguration flags) : Grain, ICart
{
    public Task Look() => Task.CompletedTask;

    public Task Order(CancellationToken cancel = default) =>
        flags["fault"] switch
        {
            "error" => throw new InvalidOperationException("the planted fault"),
            "hang" => Task.Delay(Timeout.Infinite, CancellationToken.None),
            "hang-until-cancelled" => Watch(cancel),
            "crash" => Task.Run(Process.GetCurrentProcess().Kill, CancellationToken.None),
            _ => Task.CompletedTask,
        };

    public async IAsyncEnumerable<string> Items()
    {
        yield return "tea";
        await Order();
        yield return "milk";
    }

    public Task Add(Line line) => Task.CompletedTask;

    public Task Pay() => Task.CompletedTask;

    public Task Watch(CancellationToken cancel) => Task.Delay(Timeout.Infinite, cancel);

    public Task Reserve(int attempt)
    {
        if (attempt == 1)
        {
            throw new IOException("try again");
        }
        return Task.CompletedTask;
    }
}
