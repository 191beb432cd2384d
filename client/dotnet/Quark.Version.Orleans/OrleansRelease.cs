using System.Reflection;

namespace Quark.Version.Orleans;

/// <summary>Refuses the releases of Orleans with which the package cannot work.</summary>
/// <remarks>
/// Releases before 10.2.2 divide the distributed directory differently, so a mixed cluster could run a grain twice.
/// <see cref="DirectoryCheck"/> cannot see that.
/// The next major release may rename the internal calls that the package recognizes by name.
/// </remarks>
internal static class OrleansRelease
{
    private const string Least = "10.2.2";
    private const string Beyond = "11";

    // Microsoft.Orleans.Server has no assembly of its own, but it brings the second one. If an application names an
    // older Server, NuGet raises only the runtime to what this package needs, and says nothing.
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

    public static void Check(string assembly, ActorVersion version)
    {
        bool isTooOld = version.CompareTo(ActorVersion.Parse(Least)) < 0;
        bool isTooNew = version.CompareTo(ActorVersion.Parse(Beyond)) >= 0;
        if (isTooOld || isTooNew)
        {
            throw new NotSupportedException(
                $"Quark.Version.Orleans needs Orleans {Least} or later, but below {Beyond}, "
                    + $"and {assembly} has the version {version}. "
                    + "Give all Microsoft.Orleans packages of the application the same version"
            );
        }
    }

    // Only the informational version has the minor number.
    // It looks like "10.2.2. Commit Hash: a5758887" or "10.3.0-rc.1. Commit Hash: a5758887".
    private static ActorVersion? ReleaseOf(Assembly assembly)
    {
        string? text = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        return VersionSources.ParseOrNull(text?.Split(' ', '-', '+')[0].TrimEnd('.'));
    }
}
