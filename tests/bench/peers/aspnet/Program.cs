// The peer that a .NET user would write: ASP.NET Core's gRPC server, and a look-up in a dictionary.
using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Quark.Version.V1;

if (args is not [string port, string answerFile, string actorType])
{
    Console.Error.WriteLine("usage: AspNetPeer PORT ANSWER-FILE ACTOR-TYPE");
    return 2;
}

// The file has what qvtd answered: five bytes of framing, and a message.
var answer = FindCompatibleSilosResponse.Parser.ParseFrom(File.ReadAllBytes(answerFile).AsSpan(5));

WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
builder
    .WebHost.UseKestrelCore()
    .ConfigureKestrel(kestrel =>
        kestrel.Listen(IPAddress.Loopback, int.Parse(port), listener => listener.Protocols = HttpProtocols.Http2)
    );
builder.Services.AddSingleton(new Finder(new() { [actorType] = answer })).AddGrpc();
WebApplication app = builder.Build();
app.MapGrpcService<Finder>();
app.Run();
return 0;

internal sealed class Finder(Dictionary<string, FindCompatibleSilosResponse> table) : VersionTracker.VersionTrackerBase
{
    public override Task<FindCompatibleSilosResponse> FindCompatibleSilos(
        FindCompatibleSilosRequest request,
        ServerCallContext context
    )
    {
        FindCompatibleSilosResponse known = table[request.ActorType];
        return Task.FromResult(
            new FindCompatibleSilosResponse
            {
                Position = known.Position,
                CacheTtl = known.CacheTtl,
                Silos = { known.Silos.Where(silo => request.Version.Length == 0 || silo.Version == request.Version) },
            }
        );
    }
}
