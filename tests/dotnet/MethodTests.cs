using Quark.Version.V1;

namespace Tests;

public sealed class MethodTests : TrackerTest
{
    private static SiloInfo OfShop(string build = "a") =>
        new(Describe(build))
        {
            Service = "shop",
            BuildId = build,
            ActorTypeVersions = { ["Cart"] = new() },
        };

    [Fact]
    public async Task ASlotVotesWithItsFirstAnswerInEachReport()
    {
        await using var lease = new SiloLease(Client, OfShop()) { FastEnough = TimeSpan.FromMinutes(1) };
        foreach (bool failed in new[] { false, true })
        {
            lease.Calls("Order").Begin(7, "Pay").End(failed);
            lease.Calls("Order").Begin("7", "Pay").End(!failed);
            CallCount report = Assert.Single(lease.TakeReport());
            Assert.True(report is { Ok: 1, Failed: 1, Methods: [{ Endpoint: "Pay", Calls: 2, Failed: 1 }] });
            Assert.Equal(report.LatencyBuckets.Take(17), report.Methods[0].LatencyBuckets);
            var vote = new Vote
            {
                Slot = (uint)RolloutSlots.Slot("Order", "7"),
                Kind = failed ? VoteKind.Failed : VoteKind.Good,
                TimeMs = 60_000,
            };
            Assert.Equal(vote, Assert.Single(report.Methods[0].Votes));
        }
    }

    [Fact]
    public async Task AFirstAnswerHasATimeOfItsOwnAndNoBucket()
    {
        await using var lease = new SiloLease(Client, OfShop()) { FastEnough = TimeSpan.FromMinutes(1) };
        lease.Calls("Order").Begin(7, "Pay").End(failed: false, CallTiming.FirstAnswer);
        CallCount report = Assert.Single(lease.TakeReport());

        Assert.True(
            report
                is { Ok: 1, Methods: [{ Calls: 1, LatencyBuckets: [], Votes: [{ TimeMs: 0, FirstTimeMs: 60_000 }] }] }
        );
        Assert.All(report.LatencyBuckets, calls => Assert.Equal(0ul, calls));
    }

    [Fact]
    public async Task ALaterAnswerGivesATimeToAVoteThatHasNone()
    {
        await using var lease = new SiloLease(Client, OfShop()) { FastEnough = TimeSpan.FromMinutes(1) };
        lease.Calls("Order").Begin(7, "Pay").End(failed: false, CallTiming.None);
        lease.Calls("Order").Begin(7, "Pay").End(failed: false);
        CallCount report = Assert.Single(lease.TakeReport());

        Assert.True(report is { Ok: 2, Methods: [{ Calls: 2, Votes: [{ TimeMs: 60_000, FirstTimeMs: 0 }] }] });
        Assert.Equal(1, report.LatencyBuckets.Sum(calls => (long)calls));
    }

    [Fact]
    public async Task AFirstAnswerThatCannotVoteIsTimedAsUsual()
    {
        await using var lease = new SiloLease(Client, OfShop());
        lease.Calls("Order").Begin(7).End(failed: false, CallTiming.FirstAnswer);
        Assert.Equal(1, Assert.Single(lease.TakeReport()).LatencyBuckets.Sum(calls => (long)calls));
    }

    [Fact]
    public async Task ADiscardedCallDoesNotCount()
    {
        await using var lease = new SiloLease(Client, OfShop());
        using (RunningCall call = lease.Calls("Order").Begin(7, "Pay"))
        {
            call.Discard();
        }
        Assert.Empty(lease.TakeReport());
    }

    [Fact]
    public async Task ActorsThatDoNotFollowTheShareCountAsOne()
    {
        await using var lease = new SiloLease(Client, OfShop());
        for (int i = 0; i < 100; i++)
        {
            lease.Calls("Order").Begin(i, "Pay", followsShare: false).End(failed: false);
        }
        Assert.True(lease.TakeReport() is [{ Ok: 100, Actors: 1 }]);
    }

    [Fact]
    public async Task ACallThatHangsVotesOnceAsFailed()
    {
        await using var lease = new SiloLease(Client, OfShop()) { HangTime = TimeSpan.FromMilliseconds(1) };
        RunningCall call = lease.Calls("Order").Begin(7, "Pay");
        await Task.Delay(20 * lease.HangTime);
        Assert.True(
            lease.TakeReport() is [{ Failed: 1, Methods: [{ Failed: 1, Votes: [{ Kind: VoteKind.Failed }] }] }]
        );
        call.End(failed: false);
        Assert.Empty(lease.TakeReport());
    }

    [Fact]
    public async Task ACallWithABadNameCountsWithoutIt()
    {
        await using var lease = new SiloLease(Client, OfShop());
        foreach (string? name in new[] { null, "", "a\nb", "\u2028", new('é', 61), new('é', 60) })
        {
            lease.Calls("Order").Begin(7, name).End(failed: true);
        }
        Assert.True(lease.TakeReport() is [{ Failed: 6, Methods: [{ Endpoint.Length: 60 }] }]);
    }

    [Fact]
    public async Task ABusyMethodGetsAndKeepsAPlaceAmongEndlessNames()
    {
        await using var lease = new SiloLease(Client, OfShop());
        for (int i = 0; i < 20_000; i++)
        {
            lease.Calls("Cart").Begin(i, $"m{i}").End(failed: true);
            if (i >= 10_000 && i % 20 == 0)
            {
                lease.Calls("Order").Begin(i, "Pay").End(failed: false);
            }
        }

        var reports = lease.TakeReport().ToDictionary(report => report.ActorType);
        Assert.True(reports["Cart"] is { Failed: 20_000, Methods.Count: 63 });
        Assert.True(reports["Order"].Methods is [{ Calls: 500, Votes.Count: 128 }]);
    }

    [Fact]
    public async Task MethodsAreCountedOnlyInARollout()
    {
        await using SiloLease first = new(Client, OfShop("a")),
            second = new(Client, OfShop("b"));
        await first.StartAsync();
        first.Calls("Order").Begin(7, "Pay").End(failed: false);
        Assert.True(first.TakeReport() is [{ Ok: 1, Methods: [] }]);
        await second.StartAsync();
        await Wait.Until(() =>
        {
            first.RenewNow();
            return first.IsConfirmed && first.WantsVotes;
        });
    }
}
