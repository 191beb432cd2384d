namespace Tests;

public interface INumber : IGrainWithStringKey
{
    Task Set(int number, bool save);

    Task<(string Silo, int Number)> Read();
}

public sealed class InjectedGrain([PersistentState("number")] IPersistentState<Bookings> stored, ILocalSiloDetails silo)
    : Grain,
        INumber
{
    public Task Set(int number, bool save)
    {
        stored.State.Count = number;
        return save ? stored.WriteStateAsync() : Task.CompletedTask;
    }

    public Task<(string, int)> Read() => Task.FromResult((silo.Name, stored.State.Count));
}

public sealed class InheritedGrain(ILocalSiloDetails silo) : Grain<Bookings>, INumber
{
    public Task Set(int number, bool save)
    {
        State.Count = number;
        return save ? WriteStateAsync() : Task.CompletedTask;
    }

    public Task<(string, int)> Read() => Task.FromResult((silo.Name, State.Count));
}

/// <summary>
/// Each grain has the number 2 only in memory. So its number shows whether its state came with it or from storage.
/// </summary>
public sealed class StateTests : SiloTest
{
    private static readonly string[] Types = ["injected", "inherited"];

    [Fact]
    public async Task AStateTravelsOnlyWithinItsBuild()
    {
        TestSilo a = await Start("a");
        await SetNumbers(a);
        await Start("b");
        await Qvtctl("silo drain a");
        await Wait.Until(() => a.Moves("moved") == 4);
        Assert.Equal([("b", 2), ("b", 2), ("b", 2), ("b", 2)], await ReadNumbers(a));

        await Start("c", "2.0.0");
        await Qvtctl("rollout start injected inherited 2.0.0 --steps 100% --step-time 1h");
        await Wait.Until(async () => (await ReadNumbers(a)).All(answer => answer.Silo == "c"));
        Assert.Equal([("c", 1), ("c", 0), ("c", 1), ("c", 0)], await ReadNumbers(a));
        await Task.WhenAll(Types.Select(type => Number(a, type, "saved").Set(3, save: true)));
    }

    [Fact]
    public async Task ASiloWithoutThePackageReadsStorage()
    {
        TestSilo a = await Start("a");
        await SetNumbers(a);
        await Start("b", configure: options => options.Enabled = false);
        await Qvtctl("silo drain a");
        await Wait.Until(() => a.Moves("moved") == 4);
        Assert.Equal([("b", 1), ("b", 0), ("b", 1), ("b", 0)], await ReadNumbers(a));
    }

    private static INumber Number(TestSilo silo, string type, string key) =>
        silo.Get<IGrainFactory>().GetGrain<INumber>(GrainId.Create(type, key));

    private static async Task SetNumbers(TestSilo silo)
    {
        foreach (string type in Types)
        {
            await Number(silo, type, "saved").Set(1, save: true);
            await Number(silo, type, "saved").Set(2, save: false);
            await Number(silo, type, "never saved").Set(2, save: false);
        }
    }

    private static Task<(string Silo, int Number)[]> ReadNumbers(TestSilo silo) =>
        Task.WhenAll(
            Types.SelectMany(type =>
                new[] { Number(silo, type, "saved").Read(), Number(silo, type, "never saved").Read() }
            )
        );
}
