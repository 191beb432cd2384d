// A silo or a client for row_orleans.py. The silos have no log, which must not hide their failures.
// usage: Shop --port PORT --gateway PORT --first PORT [--fault FAULT]
//        Shop --gateway PORT[,PORT] --call CALL
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Shop;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
IConfiguration flags = builder.Configuration;

if (flags["call"] is { } call)
{
    int[] gateways = [.. flags["gateway"]!.Split(',').Select(int.Parse)];
    builder.UseOrleansClient(client => client.UseLocalhostClustering(gateways));

    IHost host = builder.Build();
    await host.StartAsync();
    await new Visitors(host.Services.GetRequiredService<IGrainFactory>(), call).Run();
}
else
{
    var first = new IPEndPoint(IPAddress.Loopback, flags.GetValue<int>("first"));
    builder.UseOrleans(silo =>
        silo.UseLocalhostClustering(flags.GetValue<int>("port"), flags.GetValue<int>("gateway"), first)
            .AddDistributedGrainDirectory()
            .UseQuarkVersions()
    );

    await builder.Build().RunAsync();
}
