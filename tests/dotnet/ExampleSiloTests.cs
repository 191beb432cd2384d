using Quark.Version.V1;

namespace Tests;

/// <summary>The silo of examples/dotnet, as a process.</summary>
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
        await silo.SaysAsync("found orders-1");

        // The kernel would merge two signals if the first were still pending.
        silo.Send(signal);
        await Wait.Until(async () => (await RecordOf("orders-1"))?.Scheduling == Scheduling.Draining);
        await silo.TerminateAsync(signal);

        Assert.EndsWith("left", silo.Output);
        Assert.Equal(Quark.Version.V1.SiloStatus.Dead, (await RecordOf("orders-1"))?.Status);
    }
}
