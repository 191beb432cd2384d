#pragma warning disable ORLEANSEXP004 // Orleans calls its placement filters experimental.
using Orleans.Runtime.MembershipService.SiloMetadata;
using Orleans.Runtime.Placement.Filtering;
using Quark.Version.Orleans;

namespace Tests;

[PreferredMatchSiloMetadataPlacementFilter(["zone"], minCandidates: 1)]
public sealed class PreferringGrain : Probe;

// The requiring filter comes second, so it gets only what the first one has left.
[
    PreferredMatchSiloMetadataPlacementFilter(["rack"], order: 1),
    RequiredMatchSiloMetadataPlacementFilter(["zone"], order: 2)
]
public sealed class RequiringGrain : Probe;

/// <summary>Each version has a zone of its own.</summary>
public sealed class FilterTests : SiloTest
{
    [Fact]
    public async Task ACanaryAndADrainLookBeyondAPreferredZone()
    {
        TestSilo a = await StartZones();
        Assert.All(await a.Ask("preferring", Keys), answer => Assert.Equal(("a", 1), answer));

        await Operate("rollout start preferring 2.0.0 --steps 50%,100% --step-time 1h");
        string[] places =
        [
            .. Keys.Select(key => RolloutSlots.Takes(1, 5000, RolloutSlots.Slot("preferring", key)) ? "b" : "a"),
        ];
        await Wait.Until(() => a.Moves("moved") == places.Count("b".Equals));
        Assert.Equal(places.Select(silo => (silo, 2)), await a.Ask("preferring", Keys));

        await Operate("silo drain a");
        await Wait.Until(() => a.Moves("moved") == Keys.Length);
        Assert.All(await a.Ask("preferring", Keys), answer => Assert.Equal(("b", 3), answer));
        Assert.Equal(("b", 1), await a.Grain("preferring", "new").Ask());
        Assert.DoesNotContain("qvt.warning", (await RecordOf("a"))!.Labels.Keys);
    }

    [Fact]
    public async Task ARequiredZoneWinsAndTheSiloSaysSo()
    {
        TestSilo a = await StartZones();
        await Operate("rollout start requiring 2.0.0 --steps 100% --step-time 1h");
        Assert.All(await a.Ask("requiring", Keys), answer => Assert.Equal(("a", 1), answer));
        await Wait.Until(async () =>
            (await Qvtctl("rollout status requiring")).Contains(
                "silo \"a\" warns: placement filters keep grains of requiring"
            )
        );
    }

    protected override void Configure(ISiloBuilder silo, string version) =>
        silo.UseSiloMetadata(new Dictionary<string, string> { ["zone"] = version });

    private async Task<TestSilo> StartZones()
    {
        TestSilo[] silos = [await Start("a"), await Start("b", "2.0.0")];
        await Wait.Until(() =>
            silos.All(asker =>
                silos.All(silo =>
                    asker
                        .Get<ISiloMetadataCache>()
                        .GetSiloMetadata(silo.Get<ILocalSiloDetails>().SiloAddress)
                        .Metadata.Count > 0
                )
            )
        );
        await CatchUp(silos[0].Get<TrackerLink>().Watch);
        return silos[0];
    }
}
