using StackExchange.Redis;

namespace Counters;

/// <summary>
/// An ordinary grain, which knows nothing of qvt. It notes in Redis where it runs, so that a second activation shows.
/// </summary>
public sealed class CounterGrain(
    [PersistentState("count")] IPersistentState<int> stored,
    ILocalSiloDetails silo,
    IDatabase redis
) : Grain, ICounterGrain, IGrainMigrationParticipant
{
    private static readonly int Build = typeof(CounterGrain).Assembly.GetName().Version!.Major;
    private int inMemory;

    private string RunsOnKey => $"runs-on:{this.GetPrimaryKeyString()}";

    public async Task<Answer> Count()
    {
        stored.State++;
        await stored.WriteStateAsync();
        return new Answer(stored.State, ++inMemory, Build, silo.Name);
    }

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        RedisValue other = await redis.StringGetSetAsync(RunsOnKey, silo.Name);
        if (other.HasValue)
        {
            await redis.ListRightPushAsync(ICounterGrain.DoubledKey, other);
        }
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        redis.KeyDeleteAsync(RunsOnKey);

    public void OnDehydrate(IDehydrationContext context) => context.TryAddValue(nameof(inMemory), inMemory);

    public void OnRehydrate(IRehydrationContext context) => context.TryGetValue(nameof(inMemory), out inMemory);
}
