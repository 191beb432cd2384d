using Quark.Version.Orleans;

namespace Tests;

/// <summary>Reads the calls that the tracker has counted in a rollout. The silo "a" has the current version.</summary>
public abstract class CountingTest : SiloTest
{
    /// <summary>A key that the first rollout gives to this silo at 50 %.</summary>
    protected static string KeyOn(string silo, string type) =>
        Keys.First(key => RolloutSlots.Takes(1, 5000, RolloutSlots.Slot(type, key)) == (silo != "a"));

    protected async Task Counted(TestSilo silo, string type, ulong calls, ulong failed) =>
        Assert.Equal((calls, failed), await Counts(silo, type, seen => seen.Calls >= calls));

    /// <summary>Lets the silo report until the tracker's counts of its version are complete.</summary>
    protected async Task<(ulong Calls, ulong Failed)> Counts(
        TestSilo silo,
        string type,
        Func<(ulong Calls, ulong Failed), bool> areComplete
    )
    {
        (ulong, ulong) counts = default;
        await Wait.Until(async () =>
        {
            silo.Get<TrackerLink>().Lease.RenewNow();
            var both = (await RolloutOf(type)).Progress.Comparisons.Single(each => each.ActorType == type);
            var seen = silo.Get<SiloRecord>().Id == "a" ? both.Current : both.Target;
            return areComplete(counts = (seen?.Calls ?? 0, seen?.Failed ?? 0));
        });
        return counts;
    }
}
