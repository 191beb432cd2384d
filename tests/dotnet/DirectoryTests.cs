using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Tests;

/// <summary>
/// Version 1.0.0 uses Orleans' default grain directory.
/// The others use Redis, each major version with a database of its own.
/// </summary>
public sealed class DirectoryTests : SiloTest
{
    private readonly int redisPort = Places.FreePort();
    private readonly LogLines log = new();

    [Fact]
    public async Task ASiloNamesTheSilosThatUseAnotherDirectory()
    {
        using var redis = new Child(
            "redis-server",
            "--bind",
            "127.0.0.1",
            "--port",
            $"{redisPort}",
            "--save",
            "",
            "--dir",
            Tracker.Folder
        );
        await redis.SaysAsync("Ready to accept");

        async Task<string> StartWithoutPackage(string version)
        {
            TestSilo silo = await Start(version, version, options => options.Enabled = false);
            return $"{silo.Get<ILocalSiloDetails>().SiloAddress}";
        }

        string[] others = [await StartWithoutPackage("1.0.0"), await StartWithoutPackage("2.0.0")];
        string alike = await StartWithoutPackage("3.0.0");

        await Start("new", "3.1.0");
        foreach (string silo in others)
        {
            await log.Shows($"The silo {silo} uses another grain directory");
        }

        await Wait.Until(async () => (await Qvtctl("silo get new")).Contains("uses another grain directory"));
        Assert.DoesNotContain(log, line => line.Contains(alike));
    }

    protected override void Configure(ISiloBuilder silo, string version)
    {
        silo.Services.AddSingleton<ILoggerProvider>(log);
        if (version != "1.0.0")
        {
            silo.UseRedisGrainDirectoryAsDefault(options =>
                options.ConfigurationOptions = ConfigurationOptions.Parse(
                    $"127.0.0.1:{redisPort},defaultDatabase={version[0]},connectTimeout=60000,syncTimeout=60000"
                )
            );
        }
    }
}
