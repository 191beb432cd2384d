namespace Quark.Version;

/// <summary>The service and the build id of a silo. Both packages compile this file.</summary>
internal readonly record struct BuildName(string Service, string Id)
{
    /// <summary>Takes QVT_SERVICE if no service is given. With a service, it appends QVT_BUILD to the id.</summary>
    public static BuildName WithVariables(string? service, string? id)
    {
        if (string.IsNullOrEmpty(service))
        {
            service = Variable("QVT_SERVICE");
        }

        string?[] parts = [id, service.Length > 0 ? Variable("QVT_BUILD") : null];
        return new(service, string.Join('+', parts.Where(part => !string.IsNullOrEmpty(part))));
    }

    private static string Variable(string name) => Environment.GetEnvironmentVariable(name)?.Trim() ?? "";
}
