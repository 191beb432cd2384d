using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quark.Version.V1;

namespace Tests.Scenes;

/// <summary>
/// A scene starts the old build of an application, adds users, releases a new build, and checks the verdict.
/// Nobody helps the rollout. All calls enter the cluster at silos of the old build.
/// </summary>
public abstract class Scene(ITestOutputHelper output) : SiloTest
{
    protected const string Service = "shop";

    /// <summary>Each step has three reports of each silo.</summary>
    protected const string ShortSteps = "25%:10s,100%:10s";

    /// <summary>The guard does not judge speed in the first quarter of a step.</summary>
    protected const string StepsForSpeed = "25%:32s,100%:20s";

    protected const int Players = 90;
    protected const int Endless = int.MaxValue;

    // The guard compares nothing with fewer calls.
    private const int EnoughCalls = 200;

    private readonly List<IGrainFactory> entrances = [];
    private readonly PollPage page = new();
    private readonly ConcurrentQueue<string> log = new();
    private readonly int gatewayPort = Places.FreePort();
    private IHost? client;
    private bool hasReleased;

    protected Load Load { get; } = new();

    protected Database Database { get; } = new();

    protected IGrainFactory Grains => entrances[Random.Shared.Next(entrances.Count)];

    protected IClerk Clerk => Grains.GetGrain<IClerk>(0);

    public override async ValueTask DisposeAsync()
    {
        Load.Dispose();
        try
        {
            output.WriteLine($"{Load}\n{string.Join('\n', log)}");
            output.WriteLine(hasReleased ? await Qvtctl($"rollout status {Service}") : "nothing was released");
            output.WriteLine(await Qvtctl("audit"));
        }
        finally
        {
            await (client?.StopAsync() ?? Task.CompletedTask);
            client?.Dispose();
            await base.DisposeAsync();
        }
    }

    // ---- builds

    protected async Task StartOld(Build? build = null) =>
        entrances.AddRange((await StartSilos(build ?? Build.Old)).Select(silo => silo.Get<IGrainFactory>()));

    /// <summary>Starts the new build, once the tracker knows the usual calls of the old one.</summary>
    protected async Task Release(Build build, string steps = ShortSteps)
    {
        await Qvtctl($"policy set --steps {steps}");
        await Wait.Until(() => Load.Answers >= EnoughCalls);
        await EachSiloReports();
        Assert.Equal(0, Load.Failures);

        await StartSilos(build);
        await Wait.Until(async () =>
            (await Client.CallAsync((tracker, call) => tracker.ListRolloutsAsync(new(), call))).Rollouts.Count > 0
        );
        hasReleased = true;
    }

    // ---- grains and users

    /// <summary>Starts a client of Orleans. Only the first old silo has a gateway.</summary>
    protected async Task<IGrainFactory> StartClient()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.UseOrleansClient(orleans => orleans.UseLocalhostClustering(gatewayPort));
        client = builder.Build();
        await client.StartAsync();
        return client.Services.GetRequiredService<IGrainFactory>();
    }

    protected T Grain<T>(int user)
        where T : IUsable => Grains.GetGrain<T>($"user-{user}");

    protected T NewGrain<T>()
        where T : IUsable => Grains.GetGrain<T>($"{Guid.NewGuid()}");

    /// <summary>
    /// Gives each user a grain, which stays active. By default, the user calls <see cref="IUsable.Use"/>.
    /// </summary>
    protected async Task AddUsers<T>(int users, Func<T, Task<string>>? call = null, double perSecond = 50)
        where T : IUsable
    {
        await Task.WhenAll(Enumerable.Range(0, users).Select(user => Grain<T>(user).Open()));
        Load.Add(users, perSecond, user => call is null ? Grain<T>(user).Use() : call(Grain<T>(user)));
    }

    /// <summary>The same for polls. Each gets an observer.</summary>
    protected async Task AddVoters(int polls, Func<IPoll, Task<string>>? call = null)
    {
        IPollPage observer = entrances[0].CreateObjectReference<IPollPage>(page);
        await Task.WhenAll(Enumerable.Range(0, polls).Select(user => Grain<IPoll>(user).Subscribe(observer)));
        await AddUsers(polls, call);
    }

    /// <summary>Adds players whose games last about 4 s, so they end within a step.</summary>
    protected void AddShortGames<T>()
        where T : IUsable => AddPlayers(perSecond: Players, () => new(() => NewGrain<T>(), Use, moves: 4, tries: 1));

    /// <summary>
    /// Adds players whose games never end.
    /// They move about every 6 s, so the failures of lost games fill several reports.
    /// </summary>
    protected void AddLongGames<T>(int tries = 1, Func<IUsable, Task<string>>? move = null)
        where T : IUsable =>
        AddPlayers(perSecond: Players / 6, () => new(() => NewGrain<T>(), move ?? Use, moves: Endless, tries));

    // ---- verdicts

    protected async Task LastStepBegins() =>
        Assert.Equal(
            RolloutState.Running,
            (await RolloutWhen(rollout => rollout.Step == rollout.Steps.Count - 1 || HasEnded(rollout))).State
        );

    /// <summary>Expects that the rollout completes, and that the new build has served users.</summary>
    protected async Task Completes(int mostFailures = 0)
    {
        Assert.Equal(RolloutState.Completed, (await RolloutWhen(HasEnded)).State);
        await Load.Finish();
        Assert.InRange(Load.Failures, 0, mostFailures);
        Assert.NotEqual(0, Load.AnswersOfNewBuild);
    }

    /// <summary>
    /// Expects that all calls stay on the old build. A step does not wait for a worker, or for fewer than eight grains.
    /// </summary>
    protected async Task CompletesWithoutTheNewBuild()
    {
        Assert.Equal(RolloutState.Completed, (await RolloutWhen(HasEnded)).State);
        Assert.Equal((0, 0), (Load.AnswersOfNewBuild, Load.Failures));
    }

    /// <summary>Expects a rollback. Steps count from 1.</summary>
    protected async Task IsRolledBack(int inStep, Verdict verdict = Verdict.FailsMore)
    {
        Rollout rollout = await RolloutWhen(HasEnded);
        Assert.Equal(
            (RolloutState.RolledBack, verdict, inStep),
            (rollout.State, rollout.Decision?.Verdict, (int)rollout.Step + 1)
        );
    }

    private static Task<string> Use(IUsable grain) => grain.Use();

    private void AddPlayers(double perSecond, Func<Player> newPlayer)
    {
        Player[] players = [.. Enumerable.Range(0, Players).Select(_ => newPlayer())];
        Load.Add(Players, perSecond, user => players[user].Play());
    }

    private static bool HasEnded(Rollout rollout) => rollout.State != RolloutState.Running;

    private async Task<Rollout> RolloutWhen(Func<Rollout, bool> condition)
    {
        Rollout rollout = new();
        await Wait.Until(
            async () =>
            {
                // The answer is large, and several scenes share the machine.
                await Task.Delay(250);
                return condition(rollout = (await RolloutOf(Service)).Rollout);
            },
            "the rollout"
        );
        return rollout;
    }

    private Task EachSiloReports()
    {
        DateTime now = DateTime.UtcNow;
        return Wait.Until(async () =>
            (await Client.CallAsync((tracker, call) => tracker.ListSilosAsync(new(), call))).Silos.All(silo =>
                silo.LastHeartbeat?.ToDateTime() > now
            )
        );
    }

    private async Task<List<TestSilo>> StartSilos(Build build)
    {
        List<TestSilo> silos = [];
        for (int number = 1; number <= build.Silos; number++)
        {
            string name = $"{build.Name}-{number}";
            silos.Add(await StartHost(name, silo => SetUp(silo, name, build)));
        }
        return silos;
    }

    private void SetUp(ISiloBuilder silo, string name, Build build)
    {
        silo.Services.AddSingleton(build).AddSingleton(Database);
        silo.ConfigureLogging(logging =>
            logging
                .AddProvider(new SceneLog(name, log))
                .SetMinimumLevel(LogLevel.Warning)
                .AddFilter("Quark", LogLevel.Information)
        );
        silo.UseTransactions();
        silo.Configure<EndpointOptions>(endpoints => endpoints.GatewayPort = name == "old-1" ? gatewayPort : 0);
        if (!build.HasDefaultDirectory)
        {
#pragma warning disable ORLEANSEXP003 // Orleans calls this directory experimental.
            silo.AddDistributedGrainDirectory();
#pragma warning restore ORLEANSEXP003
        }

        silo.AddIncomingGrainCallFilter(call =>
        {
            if (call.Grain is SceneGrain)
            {
                build.ThrowIf(Fault.FilterThrows);
            }
            return call.Invoke();
        });

        // An earlier package has another class for its options, but it reads the same configuration.
        var options = silo.Configuration.GetSection("QuarkVersions");
        options["Endpoints"] = Tracker.Address;
        options["Service"] = Service;
        options["Build"] = build.Name;
        options["RolloutMoves"] = $"{build.Moves}";
        options["FastEnough"] = $"{Build.FastEnough}";

        options["LeaseTime"] = "00:00:09";
        options["CallTimeout"] = "00:01:00";
        options["StopGrace"] = "00:00:00.001";
        options["KeepDefaultDirectory"] = $"{build.HasDefaultDirectory}";

        build.AddPackage(silo);
    }

    private sealed class PollPage : IPollPage
    {
        public Task Refresh() => Task.CompletedTask;
    }
}
