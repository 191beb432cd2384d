using System.Collections.Concurrent;
using Counters;

namespace Upgrade;

/// <summary>
/// What went wrong in a run. A loss is an answer whose count is not above that of the grain's answer before.
/// </summary>
public sealed record Figures(long Calls, int Failed, int WrongBuild, int StoredLost, int MemoryLost, int Doubled)
{
    public bool IsFlawless => Calls > 0 && Failed + WrongBuild + StoredLost + MemoryLost + Doubled == 0;

    public override string ToString() =>
        $"calls {Calls}, failed {Failed}, wrong build {WrongBuild}, state lost {StoredLost + MemoryLost}"
        + (StoredLost + MemoryLost > 0 ? $" ({StoredLost} in storage, {MemoryLost} in memory)" : "")
        + $", doubled {Doubled}";
}

/// <summary>
/// Calls all grains in turn at a steady rate, and judges each answer. It never repeats a failed call.
/// </summary>
public sealed class Load : IAsyncDisposable
{
    private const int CallsAtOnce = 256;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);

    private readonly Counter[] counters;
    private readonly PeriodicTimer timer = new(Tick);
    private readonly SemaphoreSlim room = new(CallsAtOnce);
    private readonly Lock gate = new();
    private readonly Task calling;
    private Figures figures = new(0, 0, 0, 0, 0, 0);

    public Load(IGrainFactory factory, int grains, int callsPerSecond)
    {
        counters =
        [
            .. Enumerable
                .Range(0, grains)
                .Select(number => new Counter(factory.GetGrain<ICounterGrain>($"counter-{number}"))),
        ];
        calling = Task.Run(() => KeepCallingAsync((int)Math.Ceiling(callsPerSecond * Tick.TotalSeconds)));
    }

    public Figures Figures => figures;

    /// <summary>The first error of each kind.</summary>
    public ConcurrentDictionary<Type, Exception> Errors { get; } = new();

    /// <summary>How many grains last answered from each silo.</summary>
    public SortedDictionary<string, int> Spread => new(counters.CountBy(counter => counter.Last.Silo).ToDictionary());

    /// <summary>
    /// Says which build each key belongs to from now on. Once that build has answered, any other is a wrong one.
    /// </summary>
    public void Expect(Func<string, int> build)
    {
        lock (gate)
        {
            foreach (Counter counter in counters)
            {
                counter.Build = build(counter.Grain.GetPrimaryKeyString());
                counter.HasArrived = counter.Last.Build == counter.Build;
            }
        }
    }

    /// <summary>Waits until every grain has answered from its build.</summary>
    public Task AllArrivedAsync() =>
        Wait.Until(() => counters.All(counter => counter.HasArrived), "every grain to answer from its build");

    /// <summary>Waits until every grain has answered once more.</summary>
    public Task AllAnsweredAsync()
    {
        Answer[] before = [.. counters.Select(counter => counter.Last)];
        return Wait.Until(
            () => counters.Zip(before).All(each => !ReferenceEquals(each.First.Last, each.Second)),
            "every grain to answer"
        );
    }

    /// <summary>Ends the load, and waits for the calls that run.</summary>
    public async ValueTask DisposeAsync()
    {
        timer.Dispose();
        await calling;
        await Task.WhenAll(counters.Select(counter => counter.Call));
    }

    private async Task KeepCallingAsync(int callsPerTick)
    {
        for (long turn = 0; turn % callsPerTick != 0 || await timer.WaitForNextTickAsync(); turn++)
        {
            Counter counter = counters[turn % counters.Length];
            if (counter.Call.IsCompleted)
            {
                await room.WaitAsync();
                counter.Call = CallAsync(counter);
            }
        }
    }

    private async Task CallAsync(Counter counter)
    {
        try
        {
            Judge(counter, await counter.Grain.Count());
        }
        catch (Exception error)
        {
            Errors.TryAdd(error.GetType(), error);
            lock (gate)
            {
                figures = figures with { Calls = figures.Calls + 1, Failed = figures.Failed + 1 };
            }
        }
        room.Release();
    }

    private void Judge(Counter counter, Answer answer)
    {
        lock (gate)
        {
            figures = figures with
            {
                Calls = figures.Calls + 1,
                WrongBuild = figures.WrongBuild + (counter.HasArrived && answer.Build != counter.Build ? 1 : 0),
                StoredLost = figures.StoredLost + (answer.Stored <= counter.Last.Stored ? 1 : 0),
                MemoryLost = figures.MemoryLost + (answer.InMemory <= counter.Last.InMemory ? 1 : 0),
            };
            counter.HasArrived |= answer.Build == counter.Build;
            counter.Last = answer;
        }
    }

    private sealed class Counter(ICounterGrain grain)
    {
        public ICounterGrain Grain => grain;

        public Task Call { get; set; } = Task.CompletedTask;

        public Answer Last { get; set; } = new(0, 0, 0, "nowhere");

        public int Build { get; set; } = 1;

        public bool HasArrived { get; set; }
    }
}
