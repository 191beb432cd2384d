using System.Reflection;

namespace Quark.Version.Orleans;

/// <summary>Which of an assembly's versions is the version of its grain classes.</summary>
public enum VersionSource
{
    /// <summary><c>AssemblyVersion</c>. Nerdbank.GitVersioning and MinVer keep it the same for many builds.</summary>
    Assembly,

    /// <summary>
    /// <c>AssemblyInformationalVersion</c>, without the part after a <c>+</c>. It has the pre-release too.
    /// </summary>
    Informational,

    /// <summary><c>AssemblyFileVersion</c>.</summary>
    File,
}

internal static class VersionSources
{
    /// <summary>Null if the assembly has no such version, or one that the tracker cannot read.</summary>
    public static ActorVersion? Read(this VersionSource source, Assembly assembly)
    {
        string? text = source switch
        {
            VersionSource.Informational => assembly
                .GetCustomAttribute<AssemblyInformationalVersionAttribute>()
                ?.InformationalVersion.Split('+')[0],
            VersionSource.File => assembly.GetCustomAttribute<AssemblyFileVersionAttribute>()?.Version,
            _ => assembly.GetName().Version?.ToString(),
        };
        return ParseOrNull(text);
    }

    public static ActorVersion? ParseOrNull(string? text) =>
        text is not null && ActorVersion.TryParse(text, out ActorVersion? version) ? version : null;
}
