using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Placement;

namespace Tests.Scenes;

/// <summary>
/// A grain that a user opens once, and then uses. In all scenes, a grain answers with the name of its build.
/// </summary>
public interface IUsable : IGrainWithStringKey
{
    Task<string> Open();

    Task<string> Use();
}

/// <summary>Has a stored state, so a move costs it nothing.</summary>
public interface ICart : IUsable
{
    Task<string> Use(IUsable other);

    /// <summary>The first call of an activation is slow, because it fills a cache.</summary>
    Task<string> ShowPrices();

    /// <summary>Deactivates the grain, which saves then.</summary>
    Task<string> CheckOut();

    /// <summary>Throws in every build.</summary>
    Task<string> ExceedLimit();

    /// <summary>Calls a stateless worker, and throws if that runs on another build.</summary>
    Task<string> GreetClerk();
}

/// <summary>Lives in a field. After a move, each use fails.</summary>
public interface IGame : IUsable;

/// <summary>
/// Has a stored state, and a timer that <c>Open</c> starts. After a move, each use fails until the next <c>Open</c>.
/// </summary>
public interface IAuction : IUsable;

/// <summary>Has a stored state and observers. A move loses the observers, but no call fails.</summary>
public interface IPoll : IUsable
{
    Task Subscribe(IPollPage page);
}

public interface IPollPage : IGrainObserver
{
    Task Refresh();
}

/// <summary>Is <c>[Immovable]</c>.</summary>
public interface IPrinter : IUsable;

/// <summary>Is a stateless worker.</summary>
public interface IClerk : IGrainWithIntegerKey
{
    Task<string> Greet();

    Task<string> Use(IUsable grain);
}

/// <summary>Is a stateless worker that returns an enumeration.</summary>
public interface ICatalog : IGrainWithIntegerKey
{
    IAsyncEnumerable<string> Pages();
}

public abstract class SceneGrain : Grain
{
    protected Build Build => ServiceProvider.GetRequiredService<Build>();
}

public abstract class UsableGrain : SceneGrain, IUsable
{
    public virtual Task<string> Open() => Serve();

    public virtual Task<string> Use() => Serve();

    private async Task<string> Serve()
    {
        Build.ThrowIf(Fault.GrainsThrow);
        if (ServiceProvider.GetRequiredService<Database>().IsDown)
        {
            throw new IOException("the database is down");
        }
        if (Build.Fault == Fault.GrainsAreSlow)
        {
            await Task.Delay(Build.SlowTime);
        }
        return Build.Name;
    }
}

public sealed class CartGrain([PersistentState("items")] IPersistentState<int> items) : UsableGrain, ICart
{
    private Task? prices;

    public Task<string> Use(IUsable other) => other.Use();

    public async Task<string> ShowPrices()
    {
        await (prices ??= Task.Delay(Build.SlowTime));
        return Build.Name;
    }

    public Task<string> CheckOut()
    {
        DeactivateOnIdle();
        return Use();
    }

    public Task<string> ExceedLimit() => throw new InvalidOperationException("too many requests");

    public async Task<string> GreetClerk() =>
        await GrainFactory.GetGrain<IClerk>(0).Greet() == Build.Name
            ? Build.Name
            : throw new InvalidOperationException("the clerk is on another build");

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Build.ThrowIf(Fault.SavesThrow);
        return items.WriteStateAsync();
    }
}

public sealed class GameGrain : UsableGrain, IGame
{
    private bool hasBegun;

    public override Task<string> Open()
    {
        hasBegun = true;
        return base.Open();
    }

    public override Task<string> Use() =>
        hasBegun ? base.Use() : throw new InvalidOperationException("the game is lost");
}

public sealed class AuctionGrain([PersistentState("ticks")] IPersistentState<int> ticks) : UsableGrain, IAuction
{
    private IGrainTimer? clock;

    public override Task<string> Open()
    {
        clock ??= this.RegisterGrainTimer(Tick, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2));
        return base.Open();
    }

    public override Task<string> Use() =>
        clock is not null ? base.Use() : throw new InvalidOperationException("the timer is lost");

    private Task Tick()
    {
        Build.ThrowIf(Fault.TimersThrow);
        ticks.State++;
        return Task.CompletedTask;
    }
}

public sealed class PollGrain([PersistentState("votes")] IPersistentState<int> votes) : UsableGrain, IPoll
{
    private readonly List<IPollPage> pages = [];

    public Task Subscribe(IPollPage page)
    {
        pages.Add(page);
        return Task.CompletedTask;
    }

    public override async Task<string> Use()
    {
        votes.State++;
        await Task.WhenAll(pages.Select(page => page.Refresh()));
        return await base.Use();
    }
}

[Immovable]
public sealed class PrinterGrain : UsableGrain, IPrinter;

[StatelessWorker]
public sealed class ClerkGrain : SceneGrain, IClerk
{
    public Task<string> Greet()
    {
        Build.ThrowIf(Fault.WorkersThrow);
        return Task.FromResult(Build.Name);
    }

    public Task<string> Use(IUsable grain)
    {
        Build.ThrowIf(Fault.WorkersThrow);
        return grain.Use();
    }
}

// Orleans keeps an enumeration in one activation, so the worker may have only one, and Orleans must not replace it.
[StatelessWorker(maxLocalWorkers: 1, removeIdleWorkers: false)]
public sealed class CatalogGrain : SceneGrain, ICatalog
{
    public async IAsyncEnumerable<string> Pages()
    {
        for (int page = 0; page < 4; page++)
        {
            await Task.Delay(20);
            yield return Build.Name;
        }
    }
}
