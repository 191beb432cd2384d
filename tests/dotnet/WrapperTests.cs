using Quark.Version.V1;

namespace Tests;

/// <summary>A program under `qvtctl silo run`. The test runs alone, because it changes the environment.</summary>
[Collection("alone")]
public sealed class WrapperTests
{
    [Fact]
    public void QueriesNameTheSiloOfTheWrapperUnlessTheProgramHasItsOwn()
    {
        Environment.SetEnvironmentVariable("QVT_SILO_ID", "wrapped");
        var queries = new Queries("");
        Environment.SetEnvironmentVariable("QVT_SILO_ID", null);

        var count = new DemandCount { Caller = "web" };
        Assert.Equal("wrapped", queries.WithSilo(count).SiloId);

        queries.AddSilo("own");
        Assert.Equal("own", queries.WithSilo(count).SiloId);
    }
}
