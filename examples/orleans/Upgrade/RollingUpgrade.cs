namespace Upgrade;

/// <summary>Replaces three silos of build 1 by three of build 2, one by one and under load.</summary>
public static class RollingUpgrade
{
    private const int Silos = 3;
    private static readonly uint[] Percents = [33, 67, 100];

    public static async Task<Figures> WithPackageAsync(Cluster cluster, int grains, int callsPerSecond)
    {
        await cluster.StartAsync(Silos, withPackage: true, grains, callsPerSecond);
        string start = $"rollout start counter 2.0.0 --steps {string.Join("%,", Percents)}% --step-time 1h";
        for (int number = 1; number <= Silos; number++)
        {
            await cluster.StartSiloAsync($"new-{number}", build: 2);
            cluster.ExpectShare(Percents[number - 1]);
            await cluster.ControlAsync(number == 1 ? start : "rollout advance counter");
            await cluster.Load.AllArrivedAsync();
            if (number == 1)
            {
                // An operator drains the first silo. For the others, SIGTERM alone does it.
                await cluster.ControlAsync("silo drain old-1 --wait --drain-time 3m");
            }

            await cluster.StopSiloAsync($"old-{number}");
            await cluster.CallAllAsync();
        }

        await cluster.ControlAsync("rollout advance counter");
        return await cluster.FinishAsync();
    }

    /// <summary>
    /// Orleans alone has no shares. So a build is wrong only if a grain goes back from build 2 to build 1.
    /// </summary>
    public static async Task<Figures> WithoutPackageAsync(Cluster cluster, int grains, int callsPerSecond)
    {
        await cluster.StartAsync(Silos, withPackage: false, grains, callsPerSecond);
        cluster.ExpectShare(100);
        for (int number = 1; number <= Silos; number++)
        {
            await cluster.StartSiloAsync($"new-{number}", build: 2, withPackage: false);
            await cluster.Load.AllAnsweredAsync();
            await cluster.StopSiloAsync($"old-{number}");
            await cluster.CallAllAsync();
        }
        return await cluster.FinishAsync();
    }
}
