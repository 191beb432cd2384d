using Quark.Version.V1;

namespace Tests;

/// <summary>A program under `qvtctl silo run`. The test runs alone, because it changes the environment.</summary>
[Collection("alone")]
public sealed class WrapperTests
{
    [Fact]
    public void QuestionsNameTheSiloOfTheWrapperUnlessTheProgramHasItsOwn()
    {
        Environment.SetEnvironmentVariable("QVT_SILO_ID", "wrapped");
        var questions = new Questions("");
        Environment.SetEnvironmentVariable("QVT_SILO_ID", null);

        var count = new DemandCount { Caller = "web" };
        Assert.Equal("wrapped", questions.WithSilo(count).SiloId);

        questions.AddSilo("own");
        Assert.Equal("own", questions.WithSilo(count).SiloId);
    }
}
