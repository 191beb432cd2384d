using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// Reads the options from the host's configuration, such as appsettings.json. It refuses what .NET's binder would skip.
/// </summary>
internal sealed class OptionsFromConfiguration(IConfiguration configuration) : IConfigureOptions<QuarkVersionOptions>
{
    public void Configure(QuarkVersionOptions options)
    {
        IConfigurationSection section = configuration.GetSection("QuarkVersions");
        CheckEntries(section, CheckOption);
        section.Bind(options);
    }

    private static void CheckOption(IConfigurationSection entry)
    {
        Type? type = typeof(QuarkVersionOptions)
            .GetProperties()
            .FirstOrDefault(option => option.Name.Equals(entry.Key, StringComparison.OrdinalIgnoreCase))
            ?.PropertyType;
        if (type is null)
        {
            throw new ArgumentException($"{entry.Path} is not an option of Quark.Version.Orleans");
        }
        if (type.IsAssignableTo(typeof(Delegate)))
        {
            throw new ArgumentException($"{entry.Path} can be set only in code");
        }

        if (type.GenericTypeArguments is [_, Type valueType])
        {
            CheckEntries(entry, item => CheckValue(item, valueType));
        }
        else
        {
            CheckValue(entry, Nullable.GetUnderlyingType(type) ?? type);
        }
    }

    private static void CheckEntries(IConfigurationSection section, Action<IConfigurationSection> check)
    {
        if (!string.IsNullOrEmpty(section.Value))
        {
            throw new ArgumentException(
                $"{section.Path} is a single value; it must be an object with names and values"
            );
        }
        section.GetChildren().ToList().ForEach(check);
    }

    private static void CheckValue(IConfigurationSection entry, Type type)
    {
        if (entry.GetChildren().Any())
        {
            throw new ArgumentException($"{entry.Path} is a list or an object; it must be a single value");
        }
        if (entry.Value is { } text && MissedForm(text, type) is { } form)
        {
            throw new ArgumentException($"{entry.Path} is \"{entry.Value}\"; it must be {form}");
        }
    }

    /// <summary>Says what a value of this type must look like. Null if the text has that form.</summary>
    private static string? MissedForm(string text, Type type)
    {
        if (type == typeof(TimeSpan) && !IsTime(text))
        {
            return "a time such as 00:00:15";
        }
        if (type == typeof(bool) && !bool.TryParse(text, out _))
        {
            return "true or false";
        }
        if (type == typeof(int) && !int.TryParse(text, CultureInfo.InvariantCulture, out _))
        {
            return "a whole number";
        }
        if (type.IsEnum && !Enum.GetNames(type).Contains(text, StringComparer.OrdinalIgnoreCase))
        {
            return $"one of {string.Join(", ", Enum.GetNames(type))}";
        }
        return null;
    }

    // .NET would read "15" as 15 days, and "00:15" as 15 minutes.
    private static bool IsTime(string text) =>
        text.Split(':').Length == 3 && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _);
}
