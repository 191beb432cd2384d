using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quark.Version.Orleans;
using StackExchange.Redis;

namespace Tests;

public enum DirectoryKind
{
    Default,
    Distributed,
    Redis,
    OtherRedisDatabase,
}

/// <summary>Starts silos with different grain directories.</summary>
public abstract class DirectoryTest : SiloTest
{
    private readonly int redisPort = Places.FreePort();
    private Child? redis;

    protected LogLines Log { get; } = new();

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        redis = new Child(
            "redis-server",
            ["--bind", "127.0.0.1", "--port", $"{redisPort}", "--save", "", "--dir", Tracker.Folder]
        );
        await redis.SaysAsync("Ready to accept");
    }

    public override async ValueTask DisposeAsync()
    {
        using (redis)
        {
            await base.DisposeAsync();
        }
    }

    protected static string Differs(TestSilo silo) =>
        $"silo {silo.Get<ILocalSiloDetails>().SiloAddress} uses another grain directory";

    /// <summary><paramref name="beforeAnswer"/> runs before the silo answers a question about its directory.</summary>
    protected Task<TestSilo> StartWith(
        string name,
        DirectoryKind kind,
        bool enabled = true,
        Func<Task>? beforeAnswer = null
    ) => StartHost(name, silo =>
        {
            silo.Services.AddSingleton<ILoggerProvider>(Log);
            AddDirectory(silo, kind);
            silo.AddIncomingGrainCallFilter(async call =>
            {
                if (call.Grain is IManagementGrain && beforeAnswer is not null)
                {
                    await beforeAnswer();
                }
                await call.Invoke();
            });

            silo.UseQuarkVersions(Tracker.Address, options =>
            {
                options.Enabled = enabled;
                options.KeepDefaultDirectory = kind == DirectoryKind.Default;
                options.CallTimeout = TimeSpan.FromMinutes(1);
            });
        });

    private void AddDirectory(ISiloBuilder silo, DirectoryKind kind)
    {
        if (kind == DirectoryKind.Distributed)
        {
#pragma warning disable ORLEANSEXP003 // Orleans calls this directory experimental.
            silo.AddDistributedGrainDirectory();
#pragma warning restore ORLEANSEXP003
        }
        else if (kind != DirectoryKind.Default)
        {
            silo.UseRedisGrainDirectoryAsDefault(options =>
                options.ConfigurationOptions = ConfigurationOptions.Parse(
                    $"127.0.0.1:{redisPort},defaultDatabase={(int)kind},connectTimeout=60000,syncTimeout=60000"
                )
            );
        }
    }
}

public sealed class DirectoryChoiceTests : SiloTest
{
    [Fact]
    public async Task ASiloWithoutAChoiceDoesNotStartAndDoesNotRegister()
    {
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() =>
            Start("a", configure: options => options.KeepDefaultDirectory = false)
        );

        Assert.Contains("has not chosen a grain directory", refusal.Message);
        Assert.Contains("AddDistributedGrainDirectory", refusal.Message);
        Assert.Contains("KeepDefaultDirectory", refusal.Message);
        Assert.Null(await RecordOf("a"));
    }

    [Fact]
    public async Task ASiloWithThePackageSwitchedOffNeedsNoChoice()
    {
        TestSilo silo = await Start("a", configure: options =>
            (options.Enabled, options.KeepDefaultDirectory) = (false, false)
        );

        Assert.Equal(SiloState.Disabled, silo.Get<IQuarkSilo>().State);
    }
}

/// <remarks><see cref="UpgradeFaultTests"/> has the refusal of the distributed directory, with processes.</remarks>
public sealed class DirectoryRefusalTests : DirectoryTest
{
    [Theory]
    [InlineData(DirectoryKind.Default, DirectoryKind.Redis, false)]
    [InlineData(DirectoryKind.Distributed, DirectoryKind.Default, false)]
    [InlineData(DirectoryKind.Distributed, DirectoryKind.Redis, false)]
    [InlineData(DirectoryKind.Redis, DirectoryKind.OtherRedisDatabase, false)]
    [InlineData(DirectoryKind.Redis, DirectoryKind.Default, true)]
    public async Task ASiloDoesNotJoinAClusterWithAnotherDirectory(
        DirectoryKind running,
        DirectoryKind joining,
        bool runsPackage
    )
    {
        TestSilo old = await StartWith("old", running, runsPackage);
        await old.Ask("local", Keys);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartWith("new", joining));
        Assert.Contains(Differs(old), refusal.Message);
        Assert.Contains("stop all silos", refusal.Message);

        // Each grain has kept its memory.
        Assert.All(await old.Ask("local", Keys), answer => Assert.Equal(("old", 2), answer));
    }
}

public sealed class DirectoryJoinTests : DirectoryTest
{
    [Theory]
    [InlineData(DirectoryKind.Default)]
    [InlineData(DirectoryKind.Distributed)]
    [InlineData(DirectoryKind.Redis)]
    public async Task ASiloJoinsSilosWithTheSameDirectory(DirectoryKind kind)
    {
        TestSilo[] others = [await StartWith("plain", kind, enabled: false), await StartWith("old", kind)];
        TestSilo fresh = await StartWith("new", kind);

        foreach (TestSilo other in others)
        {
            SiloAddress address = other.Get<ILocalSiloDetails>().SiloAddress;
            Assert.Equal(DirectoryMatch.Same, await fresh.Get<DirectoryComparison>().CompareAsync(address, default));
        }
    }

    [Fact]
    public async Task ASiloJoinsAMixedClusterAndNamesTheSilosThatDiffer()
    {
        TestSilo[] others =
        [
            await StartWith("default", DirectoryKind.Default, enabled: false),
            await StartWith("other", DirectoryKind.OtherRedisDatabase, enabled: false),
        ];
        TestSilo alike = await StartWith("alike", DirectoryKind.Redis, enabled: false);

        await StartWith("new", DirectoryKind.Redis);
        foreach (TestSilo other in others)
        {
            await Log.Shows(Differs(other));
        }

        await Wait.Until(async () => (await Qvtctl("silo get new")).Contains("uses another grain directory"));
        Assert.DoesNotContain(Log, line => line.Contains(Differs(alike)));
    }

    [Fact]
    public async Task ASiloWarnsIfASiloWithoutThePackageBringsAnotherDirectory()
    {
        await StartWith("old", DirectoryKind.Redis);
        TestSilo plain = await StartWith("plain", DirectoryKind.Default, enabled: false);

        await Log.Shows(Differs(plain));
    }

    [Fact]
    public async Task ASiloThatCannotAnswerDoesNotHideOneThatDiffers()
    {
        await StartWith("failing", DirectoryKind.Default, enabled: false, beforeAnswer: () => throw new IOException());
        TestSilo old = await StartWith("old", DirectoryKind.Default, enabled: false);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() =>
            StartWith("new", DirectoryKind.Redis)
        );
        Assert.Contains(Differs(old), refusal.Message);
    }

    [Fact, Trait("Length", "slow")]
    public async Task ASiloJoinsWithAWarningIfTheOnlyOtherSiloNeverAnswers()
    {
        var endOfTest = new TaskCompletionSource();
        await StartWith("hung", DirectoryKind.Default, enabled: false, beforeAnswer: () => endOfTest.Task);

        await StartWith("new", DirectoryKind.Default);
        endOfTest.SetResult();
        Assert.Contains(Log, line => line.StartsWith("Could not check that the silo"));
    }
}
