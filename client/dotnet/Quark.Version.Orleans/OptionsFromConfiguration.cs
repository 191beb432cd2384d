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
        CheckEntries(section, entry =>
        {
            Type? type = typeof(QuarkVersionOptions)
                .GetProperties()
                .FirstOrDefault(option => option.Name.Equals(entry.Key, StringComparison.OrdinalIgnoreCase))
                ?.PropertyType;
            if (type is null || type.IsAssignableTo(typeof(Delegate)))
            {
                throw new ArgumentException(
                    type is null
                        ? $"{entry.Path} is no option of Quark.Version.Orleans"
                        : $"{entry.Path} can be set only in code"
                );
            }
            if (type.GenericTypeArguments is [_, Type valueType])
            {
                CheckEntries(entry, item => CheckValue(item, valueType));
            }
            else
            {
                CheckValue(entry, Nullable.GetUnderlyingType(type) ?? type);
            }
        });
        section.Bind(options);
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
        string? form = entry.Value switch
        {
            null => null,
            // .NET would read "15" as 15 days, and "00:15" as 15 minutes.
            var text
                when type == typeof(TimeSpan)
                    && (text.Split(':').Length != 3 || !TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _)) =>
                "a time such as 00:00:15",
            var text when type == typeof(bool) && !bool.TryParse(text, out _) => "true or false",
            var text when type == typeof(int) && !int.TryParse(text, CultureInfo.InvariantCulture, out _) =>
                "a whole number",
            var text when type.IsEnum && !Enum.GetNames(type).Contains(text, StringComparer.OrdinalIgnoreCase) =>
                $"one of {string.Join(", ", Enum.GetNames(type))}",
            _ => null,
        };
        if (form is not null)
        {
            throw new ArgumentException($"{entry.Path} is \"{entry.Value}\"; it must be {form}");
        }
    }
}
