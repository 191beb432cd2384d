namespace Tests;

/// <summary>Which queries a watch repeats while the process is idle.</summary>
public sealed class RememberedQueriesTests
{
    private readonly Clock clock = new();
    private readonly RememberedQueries remembered;

    public RememberedQueriesTests() => remembered = new(clock);

    [Fact]
    public void LabelsAndVersionsDoNotDisplaceEachOther()
    {
        Note("1.0.0");
        NoteTenants(1000);
        Assert.Equal(1, CountWith(""));

        for (int minor = 0; minor < 20; minor++)
        {
            Note($"2.{minor}.0");
        }
        Assert.Equal(8, CountWith(""));
        Assert.Equal(1008, remembered.Unexpired().Count());
    }

    [Fact]
    public void FurtherLabelsExpireADayAfterTheirLastFind()
    {
        Note("1.0.0", "early");
        NoteTenants(20);
        clock.Hours = 10;
        NoteTenants(20);

        clock.Hours = 24;
        Assert.Equal(1, CountWith("early"));
        clock.Hours = 25;
        Assert.Equal(20, remembered.Unexpired().Count());
        clock.Hours = 35;
        Assert.Equal(8, remembered.Unexpired().Count());
    }

    [Fact]
    public void TheOldestFurtherLabelsGoAtTheLimit()
    {
        NoteTenants(RememberedQueries.MostFurther + 9);
        Assert.Equal(0, CountWith("tenant=0"));
        Assert.Equal(1, CountWith("tenant=1"));
    }

    private void Note(string version, params string[] labels) =>
        remembered.Note(
            new()
            {
                ActorType = "Order",
                Version = version,
                Labels = { labels },
            }
        );

    private void NoteTenants(int count)
    {
        for (int tenant = 0; tenant < count; tenant++)
        {
            Note("1.0.0", $"tenant={tenant}");
        }
    }

    private int CountWith(string labels) =>
        remembered.Unexpired().Count(count => string.Join(',', count.Labels) == labels);

    private sealed class Clock : TimeProvider
    {
        public long Hours { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Hours * 3600;
    }
}
