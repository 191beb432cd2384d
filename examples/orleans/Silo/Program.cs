// One silo of the upgrade. Without --tracker, it runs as plain Orleans.
// usage: Counters --name NAME --port PORT --gateway PORT --redis HOST:PORT --directory Distributed|Redis|Default
//                 [--tracker URL]
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using StackExchange.Redis;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
string Flag(string name) => builder.Configuration[name] ?? throw new ArgumentException($"--{name} is missing");
ConfigurationOptions redis = ConfigurationOptions.Parse(Flag("redis"));

builder
    .Logging.AddSimpleConsole(log => (log.SingleLine, log.TimestampFormat) = (true, "HH:mm:ss.fff "))
    .AddFilter("Orleans", LogLevel.Warning)
    .AddFilter("Polly", LogLevel.Warning);
builder.Services.AddSingleton(ConnectionMultiplexer.Connect(redis).GetDatabase());
builder.UseOrleans(silo =>
{
    silo.Configure<SiloOptions>(options => options.SiloName = Flag("name"))
        .ConfigureEndpoints(IPAddress.Loopback, int.Parse(Flag("port")), int.Parse(Flag("gateway")))
        .UseRedisClustering(options => options.ConfigurationOptions = redis)
        .AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = redis);
    switch (Flag("directory"))
    {
        case "Distributed":
#pragma warning disable ORLEANSEXP003 // Orleans calls this directory experimental.
            silo.AddDistributedGrainDirectory();
#pragma warning restore ORLEANSEXP003
            break;
        case "Redis":
            silo.UseRedisGrainDirectoryAsDefault(options => options.ConfigurationOptions = redis);
            break;
    }

    if (builder.Configuration["tracker"] is { } tracker)
    {
        silo.UseQuarkVersions(tracker, options => options.KeepDefaultDirectory = Flag("directory") == "Default");
    }
});
await builder.Build().RunAsync();
