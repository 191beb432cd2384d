using System.Reflection;

namespace Quark.Version.Orleans;

/// <summary>Refuses the releases of Orleans with which the package cannot work.</summary>
internal static class OrleansRelease
{
    // Microsoft.Orleans.Server has no assembly of its own, but it brings the second one. If an application names an older Server,
    // NuGet raises only the runtime to what this package needs, and says nothing.
    private static readonly string[] Witnesses = ["Orleans.Runtime", "Orleans.Persistence.Memory"];

    public static void Check()
    {
        foreach (Assembly assembly in AppDomain.CurrentDomain.GetAssemblies())
        {
            if (assembly.GetName().Name is { } name && Witnesses.Contains(name) && ReleaseOf(assembly) is { } version)
            {
                Check(name, version);
            }
        }
    }

    /// <summary>Before 10.2, no public type leads to the placement context, which <see cref="Destinations"/> needs.</summary>
    public static void Check(string assembly, ActorVersion version)
    {
        if (version.CompareTo(ActorVersion.Parse("10.2")) < 0 || version.CompareTo(ActorVersion.Parse("11")) >= 0)
        {
            throw new NotSupportedException($"Quark.Version.Orleans needs Orleans 10.2 or a later 10.x, but {assembly} has the version {version}. "
                + "Give all Microsoft.Orleans packages of the application the same version, from 10.2.2 on");
        }
    }

    // Only the informational version has the minor number. It looks like "10.2.2. Commit Hash: a5758887" or "10.3.0-rc.1. Commit Hash: a5758887".
    private static ActorVersion? ReleaseOf(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split(' ', '-', '+')[0].TrimEnd('.') is { } text
        && ActorVersion.TryParse(text, out ActorVersion? version) ? version : null;
}
