using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;

namespace Quark.Version.Orleans;

/// <summary>
/// Replaces Aspire's names of services, such as <c>https+http://_grpc.qvt</c>, by the addresses in the configuration.
/// .NET's own resolver picks an address for each request, but the client must know all trackers, so that it can turn
/// from a bad one.
/// </summary>
internal static partial class ServiceAddresses
{
    public static string? Resolve(string? endpoints, IConfiguration configuration)
    {
        if (endpoints is null)
        {
            return null;
        }

        IConfigurationSection services = configuration.GetSection("services");
        string[] addresses = endpoints.Split(',', StringSplitOptions.TrimEntries);
        return string.Join(',', addresses.SelectMany(address => ResolveOne(address, services)));
    }

    [GeneratedRegex(
        @"^(?<schemes>https?(?:\+https?)?)://"
            + @"(?<host>(?:_(?<endpoint>[\w-]+)\.)?(?<service>[\w.-]+)(?<port>:[0-9]+)?)/?$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex ServiceForm();

    private static string[] ResolveOne(string address, IConfigurationSection services)
    {
        if (ServiceForm().Match(address) is not { Success: true, Groups: var parts })
        {
            return [address];
        }

        string[] schemes = parts["schemes"].Value.Split('+');
        string[] asHostName = [$"{schemes[0]}://{parts["host"].Value}"];
        if (parts["port"].Success)
        {
            return asHostName;
        }

        IConfigurationSection service = services.GetSection(parts["service"].Value);
        string[] names = parts["endpoint"].Success ? [parts["endpoint"].Value] : ["default", .. schemes];
        var found = from name in names from scheme in schemes select AddressesIn(service.GetSection(name), scheme);
        if (found.FirstOrDefault(addresses => addresses.Length > 0) is { } first)
        {
            return first;
        }

        bool namesService = parts["endpoint"].Success || service.Exists();
        if (namesService)
        {
            throw new ArgumentException(
                $"Endpoints has \"{address}\", but the configuration has no such address in {service.Path}:{names[^1]}"
            );
        }
        return asHostName;
    }

    /// <summary>The section is one address or a list. An address without a scheme fits every scheme.</summary>
    private static string[] AddressesIn(IConfigurationSection endpoint, string scheme) =>
        [
            .. from entry in endpoint.GetChildren().Prepend(endpoint)
            where !string.IsNullOrEmpty(entry.Value)
            let hasScheme = entry.Value!.Contains("://", StringComparison.Ordinal)
            let address = hasScheme ? entry.Value : $"{scheme}://{entry.Value}"
            where address.StartsWith($"{scheme}://", StringComparison.OrdinalIgnoreCase)
            select address,
        ];
}
