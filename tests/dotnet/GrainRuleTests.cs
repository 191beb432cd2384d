using Microsoft.Extensions.Logging;
using Quark.Version.Orleans;

namespace Tests;

/// <summary>
/// The rules of the package that need no silo.
/// The classes here are abstract, so that Orleans does not take them for grains.
/// </summary>
public sealed class GrainRuleTests
{
    private const ulong Rollout = 7;

    [Theory]
    [InlineData(typeof(WithCounter), true)]
    [InlineData(typeof(WithReadOnlyList), true)]
    [InlineData(typeof(WithInheritedCounter), true)]
    [InlineData(typeof(WithoutBaseClass), true)]
    [InlineData(typeof(WithoutFields), false)]
    [InlineData(typeof(WithOnlyServices), false)]
    [InlineData(typeof(WithPersistentState), false)]
    [InlineData(typeof(WithStateOfBaseClass), false)]
    [InlineData(typeof(WithMigratingFields), false)]
    public void AGrainLivesInFieldsIfTheyCanChangeAndNothingBringsThemBack(Type grain, bool livesInFields) =>
        Assert.Equal(livesInFields, GrainFields.AreItsOnlyState(grain));

    [Fact]
    public void TheWorstGrainCountsOneFailureMoreThanTheSecondWorst()
    {
        WorstGrain rule = AfterServing(5);
        Assert.Equal(1, Counted(rule, "greedy", 90));
        Assert.Equal(2, Counted(rule, "other", 3));
        Assert.Equal(2, Counted(rule, "greedy", 90));
    }

    [Fact]
    public void GrainsThatFailInTurnCountFully()
    {
        WorstGrain rule = AfterServing(5);
        Assert.Equal(180, Enumerable.Range(0, 180).Sum(turn => Counted(rule, $"user-{turn % 2}", 1)));
    }

    [Fact]
    public void EachOfVeryManyFailingGrainsCounts()
    {
        WorstGrain rule = AfterServing(5);
        Assert.Equal(6000, Enumerable.Range(0, 6000).Sum(turn => Counted(rule, $"user-{turn % 2000}", 1)));
    }

    [Fact]
    public void OneGrainCountsFullyUntilFiveWereServedWell()
    {
        WorstGrain rule = AfterServing(4);
        rule.NoteGoodCall(Id("served-0"), Rollout);
        Assert.Equal(90, Counted(rule, "broken", 90));
    }

    [Fact]
    public void TheNextRolloutBeginsWithEmptyCounts()
    {
        WorstGrain rule = AfterServing(5);
        Assert.Equal(1, Counted(rule, "broken", 90));
        Assert.Equal(90, Counted(rule, "broken", 90, Rollout + 1));
    }

    private static GrainId Id(string key) => GrainId.Create("user", key);

    private static WorstGrain AfterServing(int grains)
    {
        var rule = new WorstGrain();
        for (int i = 0; i < grains; i++)
        {
            rule.NoteGoodCall(Id($"served-{i}"), Rollout);
        }
        return rule;
    }

    private static int Counted(WorstGrain rule, string key, int failures, ulong rollout = Rollout) =>
        Enumerable.Range(0, failures).Count(_ => rule.NoteFailure(Id(key), rollout) == 0);

    public abstract class WithoutFields : Grain;

    public abstract class WithCounter : Grain
    {
        public int Count { get; set; }
    }

    public abstract class WithInheritedCounter : WithCounter;

    public abstract class WithReadOnlyList : Grain
    {
        public IList<string> Names { get; } = [];
    }

    public abstract class WithoutBaseClass
    {
        public int Count { get; set; }
    }

    public abstract class WithOnlyServices(ILoggerFactory logs, HttpClient http) : Grain
    {
        public ILogger Logger { get; } = logs.CreateLogger("grain");

        public string Name { get; } = "fixed";

        public HttpClient Http => http;
    }

    public abstract class WithPersistentState([PersistentState("count")] IPersistentState<int> state) : WithCounter
    {
        public int Stored => state.State;
    }

    public abstract class WithStateOfBaseClass : Grain<int>
    {
        public int Count { get; set; }
    }

    public abstract class WithMigratingFields : WithCounter, IGrainMigrationParticipant
    {
        public void OnDehydrate(IDehydrationContext dehydrationContext) =>
            dehydrationContext.TryAddValue("count", Count);

        public void OnRehydrate(IRehydrationContext rehydrationContext) =>
            Count = rehydrationContext.TryGetValue("count", out int count) ? count : 0;
    }
}
