using Quark.Version.V1;
using SiloStatus = Quark.Version.V1.SiloStatus;

namespace Tests;

/// <summary>The silo of examples/dotnet, as a process.</summary>
/// <remarks>
/// The example has the default timeout for its first call. Beside the silos of other tests, a new process may need
/// longer than that. It then registers in the background, and does not find itself.
/// </remarks>
[Collection("alone")]
public sealed class ExampleSiloTests : TrackerTest
{
    [Theory]
    [InlineData(Child.Sigterm)]
    [InlineData(Child.Sigint)]
    public async Task ItDrainsAndUnregistersIfTheStopSignalArrivesTwice(int signal)
    {
        // If the tests run in the background of a shell, their children would ignore SIGINT.
        string program = Places.Assembly("Silo", "Silo");
        using var silo = new Child("env", "--default-signal", "dotnet", program, Tracker.Address, "orders-1", "11111");
        await UntilRegistered();

        // The kernel would merge two signals if the first were still pending.
        silo.Send(signal);
        await Wait.Until(async () => (await RecordOf("orders-1"))?.Scheduling == Scheduling.Draining);
        await silo.TerminateAsync(signal);

        Assert.EndsWith("left", silo.Output);
        Assert.Equal(SiloStatus.Dead, (await RecordOf("orders-1"))?.Status);
    }

    [Theory]
    [InlineData("QVT_SERVICE=orders", "orders", "3f2a9c1")]
    [InlineData("QVT_SERVICE=", "", "")]
    public async Task TheBuildVariableCountsOnlyWithAService(string variable, string service, string build)
    {
        using var silo = new Child(
            "env",
            variable,
            "QVT_BUILD=3f2a9c1",
            "dotnet",
            Places.Assembly("Silo", "Silo"),
            $"http://{Tracker.Address}",
            "orders-1",
            "11111"
        );
        await UntilRegistered();
        SiloInfo record = (await RecordOf("orders-1"))!;
        Assert.Equal((service, build), (record.Service, record.BuildId));
    }

    [Fact]
    public async Task ItReportsItsCallFindsItselfAndLeaves()
    {
        await Qvtctl("rollout start OrderActor 3.0.0 --from 2.1.0");
        using var silo = new Child(
            "dotnet",
            Places.Assembly("Silo", "Silo"),
            $"http://{Tracker.Address}",
            "orders-1",
            "11111"
        );
        await silo.SaysAsync("found orders-1 2.1.0");
        await Wait.Until(async () =>
            (await RolloutOf("OrderActor")).Progress.Comparisons[0].Current is { Calls: 1, Failed: 0 }
        );
        await silo.TerminateAsync();
        Assert.Equal(SiloStatus.Dead, (await RecordOf("orders-1"))?.Status);
    }

    private Task UntilRegistered() => Wait.Until(async () => await RecordOf("orders-1") is not null);
}
