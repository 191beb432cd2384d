using Microsoft.Extensions.DependencyInjection;
using Quark.Version.Orleans;

namespace Tests;

public sealed class QuietSiloTests : SiloTest
{
    [Fact]
    public async Task ASiloThatShouldBeQuietPassesTheCallsOfWorkersOn()
    {
        await Start("a");
        TestSilo b = await Start("b", "2.0.0");
        async Task Expect(string command, string silo)
        {
            await Operate(command);
            await Wait.Until(
                async () => (await b.Ask("worker", Keys)).All(answer => answer.Silo == silo),
                $"workers on {silo} after {command}"
            );
        }

        await Expect("silo cordon b", "b");
        await Expect("silo drain b", "a");
        await Expect("silo uncordon b", "b");
        await Expect("rollout start worker 2.0.0 --steps 1%,100% --step-time 1h", "b");
        await Expect("rollout rollback worker", "a");
        await Expect("silo drain a", "b");
    }

    [Fact]
    public async Task AnOpenRolloutLooksAtAllGrainsOnlyAfterAChange()
    {
        TestSilo a = await Start("a", configure: options => options.RolloutMoves = RolloutMoves.None);
        var candidates = ActivatorUtilities.CreateInstance<MoveCandidates>(a.Host.Services);
        await a.Ask("local", Keys);
        await Operate("rollout start local 2.0.0 --steps 100% --step-time 1h");
        Assert.Empty(candidates.Take());

        await Start("b", "2.0.0");
        await Wait.Until(() => candidates.Take().Count() == Keys.Length);
        await Wait.Until(() => !candidates.Take().Any());
    }
}
