using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.GrainDirectory;
using Orleans.Metadata;

namespace Quark.Version.Orleans;

/// <summary>
/// Refuses to start the silo until the application has chosen a grain directory. It also notes in Orleans' manifest
/// whether the application has replaced the default directory, so that other silos can read that.
/// </summary>
/// <remarks>The package never chooses a directory, because grains run twice in a rolling change of it.</remarks>
internal sealed class DirectoryChoice(IServiceProviderIsKeyedService services, IOptions<QuarkVersionOptions> options)
    : ILifecycleParticipant<ISiloLifecycle>,
        IGrainPropertiesProvider
{
    private const string Property = "qvt.replaces-default-directory";

    private readonly bool replacesDefault = services.IsKeyedService(
        typeof(IGrainDirectory),
        GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY
    );

    /// <summary>Reads a grain type of another silo. False also if that silo does not write the property.</summary>
    public static bool HasReplacedDefault(GrainProperties grain) => grain.Properties.ContainsKey(Property);

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (replacesDefault)
        {
            properties[Property] = "true";
        }
    }

    // This stage comes before the silo registers with the tracker, and before it enters Orleans' membership table.
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<DirectoryChoice>(ServiceLifecycleStage.RuntimeInitialize - 2, RequireChoiceAsync);

    private Task RequireChoiceAsync(CancellationToken cancel)
    {
        if (!replacesDefault && !options.Value.KeepDefaultDirectory)
        {
            throw new OrleansConfigurationException(
                "This silo has not chosen a grain directory. Whenever a silo stops, Orleans' default directory "
                    + "deactivates grains on the other silos, and these grains lose their unsaved state. "
                    + "Call AddDistributedGrainDirectory or UseRedisGrainDirectoryAsDefault, "
                    + "and stop all running silos before you start the first new one. "
                    + "To keep the default directory and accept the loss, "
                    + "set the option KeepDefaultDirectory in UseQuarkVersions"
            );
        }
        return Task.CompletedTask;
    }
}
