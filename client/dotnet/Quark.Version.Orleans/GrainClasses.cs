using System.Collections.Frozen;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Placement;

namespace Quark.Version.Orleans;

/// <summary>A grain class of the application. <c>Interfaces</c> has only those with a <c>[Version]</c>.</summary>
internal sealed record GrainClass(
    string ActorType,
    ActorVersion Version,
    Type Type,
    (GrainInterfaceType Type, ushort Version)[] Interfaces,
    bool IsImmovable
)
{
    private ulong calls;

    public bool IsWorker { get; } = Type.IsDefined(typeof(StatelessWorkerAttribute), inherit: true);

    public bool HasPlacementFilter { get; } = Type.IsDefined(typeof(PlacementFilterAttribute), inherit: true);

    /// <summary>One of its methods returns an <see cref="IAsyncEnumerable{T}"/>.</summary>
    public bool Enumerates { get; } = MethodsOf(Type).Any(ReturnsEnumeration);

    public bool TakesObservers { get; } = MethodsOf(Type).Any(TakesObserver);

    /// <summary>A call has started a timer in one of its grains on this silo.</summary>
    public bool StartsTimers { get; set; }

    /// <summary>The class keeps data in its fields, and nothing shows that this data comes back after a move.</summary>
    public bool LivesInFields { get; } = GrainFields.AreItsOnlyState(Type);

    public WorstGrain WorstGrain { get; } = new();

    public static bool TakesObserver(MethodInfo method) =>
        method.GetParameters().Any(parameter => parameter.ParameterType.IsAssignableTo(typeof(IGrainObserver)));

    public void NoteCall() => Interlocked.Increment(ref calls);

    public ulong TakeCalls() => Interlocked.Exchange(ref calls, 0);

    private static bool ReturnsEnumeration(MethodInfo method) =>
        method.ReturnType.IsGenericType && method.ReturnType.GetGenericTypeDefinition() == typeof(IAsyncEnumerable<>);

    private static IEnumerable<MethodInfo> MethodsOf(Type grain) =>
        grain.GetInterfaces().SelectMany(each => each.GetMethods());
}

/// <summary>The grain classes in this silo's manifest, without those of Orleans itself.</summary>
internal sealed class GrainClasses(IServiceProvider services)
{
    // Lazy, because Orleans makes its manifest provider from services that need this one.
    private readonly Lazy<FrozenDictionary<GrainType, GrainClass>> classes = new(() => Read(services));

    public IEnumerable<GrainClass> All => classes.Value.Values;

    public GrainClass? Find(GrainType type) => classes.Value.GetValueOrDefault(WithoutArguments(type));

    /// <summary>The tracker's name for a grain type, also for one that only other silos host.</summary>
    public static string ActorType(GrainType type) => WithoutArguments(type).ToString()!;

    // Names do not tell: the assemblies of many applications begin with "Orleans." too.
    public static bool IsOfOrleans(Assembly assembly) => Product(assembly) == Product(typeof(Grain).Assembly);

    private static GrainType WithoutArguments(GrainType type)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
        {
            return generic.GetUnconstructedGrainType().GrainType;
        }
        return type;
    }

    private static FrozenDictionary<GrainType, GrainClass> Read(IServiceProvider services)
    {
        GrainManifest manifest = services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest;
        var names = services.GetRequiredService<GrainTypeResolver>();
        IEnumerable<Type> types = services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes;

        return types
            .Where(type => !IsOfOrleans(type.Assembly))
            .Select(type => (Name: names.GetGrainType(type), Type: type))
            .Where(grain => manifest.Grains.ContainsKey(grain.Name))
            .ToFrozenDictionary(grain => grain.Name, grain => Describe(manifest, grain.Name, grain.Type));
    }

    private static GrainClass Describe(GrainManifest manifest, GrainType name, Type type) =>
        new(
            ActorType(name),
            ManifestVersions.Read(manifest.Grains[name])!,
            type,
            VersionedInterfaces(manifest, manifest.Grains[name]),
            IsImmovable: type.GetCustomAttribute<ImmovableAttribute>() is { Kind: ImmovableKind.Any }
        );

    private static string? Product(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    private static (GrainInterfaceType, ushort)[] VersionedInterfaces(GrainManifest manifest, GrainProperties grain) =>
        [
            .. from type in InterfaceVersions.InterfacesOf(grain)
            let version = InterfaceVersions.VersionIn(manifest, type) ?? 0
            where version > 0
            select (type, version),
        ];
}
