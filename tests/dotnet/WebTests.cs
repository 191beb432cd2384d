using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Quark.Version.Orleans;
using Quark.Version.V1;

namespace Tests;

/// <summary>
/// Silos that also serve HTTP with ASP.NET Core. The policy and the proxy are those of docs/tasks/orleans.md.
/// </summary>
public sealed class WebTests(ITestOutputHelper output) : TrackerTest
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseCookies = false, UseProxy = false });
    private readonly Stack<TestSilo> silos = [];
    private readonly int proxyPort = Places.FreePort();
    private IPEndPoint? primary;
    private Child? proxy;

    public override async ValueTask InitializeAsync()
    {
        await Tracker.StartAsync(durable: false, "--cache-ttl=2s");
        await Qvtctl(PolicyWithShortSteps());
    }

    public override async ValueTask DisposeAsync()
    {
        await (proxy?.TerminateAsync() ?? Task.CompletedTask);
        foreach (TestSilo silo in silos)
        {
            await silo.DisposeAsync();
        }
        await base.DisposeAsync();
    }

    [Fact]
    public async Task AFrontEndWithoutTheOptionGetsAWarningThatNoOtherHides()
    {
        await Start("old", options: silo => silo.WebPort = 0);
        await Qvtctl("policy set orders --step-time 1h --steps 25%,100%");
        await Start("new", options: silo => silo.WebPort = null, interfaceVersion: 1);
        await StatusShows("orders", "\"new\" warns: its build changes the [Version]");
        await Wait.Until(async () =>
            (await Qvtctl("rollout status orders")).Contains(
                "\"new\" warns: the rollout does not judge its HTTP requests"
            )
        );
        Assert.False(silos.Last().Get<WebFrontEnd>().IsUnguarded);
        Assert.DoesNotContain("orders-web", (await RecordOf("old"))!.ActorTypeVersions.Keys);
    }

    [Fact]
    public async Task TheSiloIsOfferedOnlyWhileItsWebServerListens()
    {
        var witness = new Witness(this, "a");
        TestSilo silo = await Start("a", witness: witness);
        Assert.Equal(Quark.Version.V1.SiloStatus.Joining, witness.BeforeTheServer?.Status);
        Assert.Single((await Tracker.FindAsync("orders-web")).Silos);
        Assert.Equal("a", await Visit((int)(await RecordOf("a"))!.Port, 1));
        await Tracker.FindAsync("orders-web"); // The drain must outlast this answer.
        await silo.Host.StopAsync();
        Assert.True(witness.AfterTheServer?.Phase > DrainPhase.Announced);
    }

    [Theory, Trait("Length", "soak")]
    [InlineData("handler")]
    [InlineData("worker")]
    [InlineData("visitor")]
    public async Task ABuildWithABrokenPartIsRolledBack(string part)
    {
        // Short steps leave 4 s to warm up.
        // On a busy machine, the guard could stop the build as slower before it sees the failures.
        await Qvtctl(PolicyWithShortSteps().Replace("100ms", "10s", StringComparison.Ordinal));
        await StartSite();
        Task<TestSilo> starting = Start("bad", broken: part);
        List<string?> answers = await VisitDuring(EndOfRollout(starting));
        Assert.True(
            (await RolloutOf("orders")).Rollout
                is { State: RolloutState.RolledBack, Decision.Verdict: Verdict.FailsMore }
        );
        Assert.InRange(answers.Count(answer => answer is null), 1, answers.Count / 2);
        await Wait.Until(async () => (await VisitAll()).All("old".Equals));
    }

    [Fact, Trait("Length", "soak")]
    public async Task AGoodBuildCompletesAndStopsWithoutAFailedRequest()
    {
        await StartSite();
        Task<TestSilo> starting = Start("good");
        Assert.Equal(["good", "old"], (await VisitDuring(EndOfRollout(starting))).Distinct().Order());
        Assert.Equal(RolloutState.Completed, (await RolloutOf("orders")).Rollout.State);

        // The new silo has all users, so its stop is the hardest one.
        Assert.DoesNotContain(null, await VisitDuring((await starting).Host.StopAsync()));
    }

    private static string PolicyWithShortSteps() =>
        FromThePage("policy update")
            .Replace("5%:10m,25%:5m,50%:5m,100%:5m", "25%:15s,100%:5s", StringComparison.Ordinal);

    private static string FromThePage(string command) =>
        File.ReadLines($"{Places.Root}/docs/tasks/orleans.md").Single(line => line.StartsWith($"qvtctl {command}"))[
            "qvtctl ".Length..
        ];

    /// <summary>
    /// The silo whose front end has answered, or null after an error. The proxy never repeats a POST.
    /// </summary>
    private static async Task<string?> Visit(int port, int visitor)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{port}/carts/{visitor}")
        {
            Headers = { { "Cookie", $"visitor={visitor}" } },
        };
        try
        {
            using HttpResponseMessage answer = await Http.SendAsync(request);
            return await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private Task<string?[]> VisitAll() =>
        Task.WhenAll(
            Enumerable
                .Range(0, 100)
                .Select(async visitor =>
                {
                    await Task.Delay(10 * visitor);
                    return await Visit(proxyPort, visitor);
                })
        );

    private async Task<List<string?>> VisitDuring(Task work)
    {
        List<string?> answers = [];
        while (!work.IsCompleted)
        {
            answers.AddRange(await VisitAll());
        }

        output.WriteLine($"{answers.Count(answer => answer is null)} of {answers.Count} requests failed");
        await work;
        return answers;
    }

    private async Task EndOfRollout(Task starting)
    {
        await starting;
        try
        {
            await Wait.Until(async () => (await RolloutOf("orders")).Rollout.State != RolloutState.Running);
        }
        finally
        {
            output.WriteLine(await Qvtctl("rollout status orders"));
        }
    }

    private async Task StartSite()
    {
        await Start("old");
        proxy = new Child(
            Places.Program("qvtctl"),
            ["--endpoint", Tracker.Address, .. FromThePage("route").Replace(":8000", $":{proxyPort}").Split(' ')]
        );
        await Wait.Until(async () => (await VisitAll()).All("old".Equals));
    }

    /// <summary>
    /// Each request passes three parts: the handler, a stateless worker, and the grain of the visitor.
    /// </summary>
    private async Task<TestSilo> Start(
        string build,
        string? broken = null,
        Action<QuarkVersionOptions>? options = null,
        Witness? witness = null,
        int interfaceVersion = 0
    )
    {
        var (port, webPort) = (Places.FreePort(), Places.FreePort());
        primary ??= new IPEndPoint(IPAddress.Loopback, port);

        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(server => server.Listen(IPAddress.Loopback, webPort));
        builder.Configuration["QuarkVersions:WebPort"] = $"{webPort}";
        builder.Configuration["QuarkVersions:KeepDefaultDirectory"] = "true";
        builder.UseOrleans(orleans =>
            orleans
                .UseLocalhostClustering(port, gatewayPort: 0, primary)
                .Configure<SiloOptions>(silo => silo.SiloName = build)
                .UseQuarkVersions(Tracker.Address, silo =>
                {
                    (silo.Service, silo.Build, silo.CallTimeout) = ("orders", build, TimeSpan.FromMinutes(1));
                    options?.Invoke(silo);
                })
        );
        SiloTest.SetInterfaceVersion(builder.Services, typeof(IProbe), interfaceVersion);

        var script = new Script
        {
            OnCall = key => key.Split('-')[0] == broken ? throw new IOException() : Task.CompletedTask,
        };
        builder.Services.AddRouting().AddSingleton<IHostLifetime, NoSignals>().AddSingleton(script);
        if (witness is not null)
        {
            builder.Services.AddHostedService(_ => witness);
        }

        WebApplication app = builder.Build();
        var started = new TestSilo(app);
        app.MapPost("/carts/{id}", async (int id) =>
        {
            await script.OnCall("handler");
            await started.Grain("worker", "worker").Ask();
            await started.Grain("plain", $"visitor-{id}").Ask();
            return build;
        });

        await app.StartAsync();
        silos.Push(started);
        return started;
    }

    /// <summary>The host starts and stops this between Orleans and the web server.</summary>
    private sealed class Witness(WebTests test, string silo) : IHostedService
    {
        public SiloInfo? BeforeTheServer { get; private set; }

        public Drain? AfterTheServer { get; private set; }

        public async Task StartAsync(CancellationToken cancellationToken) =>
            BeforeTheServer = await test.RecordOf(silo);

        public async Task StopAsync(CancellationToken cancellationToken) => AfterTheServer = await test.DrainOf(silo);
    }
}
