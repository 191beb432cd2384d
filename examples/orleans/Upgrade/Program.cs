// Upgrades an Orleans cluster under load, and counts what went wrong. `./dev demo orleans` runs it.
using System.Runtime.InteropServices;
using Upgrade;

int grains = 10_000;
int rate = 2000;
bool withPackage = true;
GrainDirectory directory = GrainDirectory.Distributed;

for (var words = new Queue<string>(args); words.TryDequeue(out string? flag); )
{
    string Value() => words.TryDequeue(out string? value) ? value : "";
    switch (flag)
    {
        case "--grains" when int.TryParse(Value(), out grains) && grains > 0:
        case "--rate" when int.TryParse(Value(), out rate) && rate > 0:
        case "--directory" when Enum.TryParse(Value(), ignoreCase: true, out directory) && Enum.IsDefined(directory):
            break;
        case "--without-package":
            withPackage = false;
            break;
        default:
            Console.Error.WriteLine($"{flag}: unknown flag, or a wrong value");
            Console.Error.WriteLine(
                "usage: ./dev demo orleans [--without-package] [--grains N] [--rate CALLS-A-SECOND] "
                    + "[--directory distributed|redis|default]"
            );
            return 2;
    }
}

using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
await using var cluster = new Cluster("demo", Console.WriteLine, directory);
try
{
    Task<Figures> upgrade = withPackage
        ? RollingUpgrade.WithPackageAsync(cluster, grains, rate)
        : RollingUpgrade.WithoutPackageAsync(cluster, grains, rate);
    Figures figures = await upgrade.WaitAsync(stop.Token);
    return figures.IsFlawless || !withPackage ? 0 : 1;
}
catch (Exception error)
{
    Console.Error.WriteLine($"{error.Message}\nThe logs of the silos are in build/log/orleans/demo.");
    return 1;
}

void Stop(PosixSignalContext signal)
{
    signal.Cancel = true;
    stop.Cancel();
}
