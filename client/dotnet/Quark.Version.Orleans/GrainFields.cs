using System.Collections;
using System.Reflection;

namespace Quark.Version.Orleans;

/// <summary>
/// Guesses from a grain's class whether a move erases its data.
/// It cannot see that a grain loads its fields from a database.
/// </summary>
internal static class GrainFields
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    public static bool AreItsOnlyState(Type grain)
    {
        Type[] ownClasses = [.. OwnClasses(grain)];
        IEnumerable<ConstructorInfo> constructors = ownClasses.SelectMany(type => type.GetConstructors(Declared));
        ParameterInfo[] injected = [.. constructors.SelectMany(constructor => constructor.GetParameters())];

        // Orleans' other base classes have a state, such as Grain<T>.
        // Persistent and transactional states are injected as facets.
        Type? baseClass = ownClasses[^1].BaseType;
        bool hasStoredState =
            (baseClass != typeof(Grain) && baseClass != typeof(object))
            || injected.Any(parameter => parameter.GetCustomAttributes().OfType<IFacetMetadata>().Any());
        bool fieldsTravel = grain.IsAssignableTo(typeof(IGrainMigrationParticipant));
        if (hasStoredState || fieldsTravel)
        {
            return false;
        }

        IEnumerable<FieldInfo> fields = ownClasses.SelectMany(type => type.GetFields(Declared));
        return fields.Any(field => !IsInjected(field, injected) && MayChange(field));
    }

    /// <summary>The grain's class, and those of its base classes that belong to the application.</summary>
    private static IEnumerable<Type> OwnClasses(Type grain)
    {
        Type type = grain;
        while (type != typeof(object) && !GrainClasses.IsOfOrleans(type.Assembly))
        {
            yield return type;
            type = type.BaseType!;
        }
    }

    private static bool IsInjected(FieldInfo field, ParameterInfo[] injected) =>
        field.FieldType != typeof(object)
        && injected.Any(parameter => parameter.ParameterType.IsAssignableTo(field.FieldType));

    /// <summary>
    /// A read-only field with a value or a service, such as a logger, is the same after a move.
    /// A read-only list is not.
    /// </summary>
    private static bool MayChange(FieldInfo field)
    {
        Type type = field.FieldType;
        bool isService = type.IsInterface && !type.IsAssignableTo(typeof(IEnumerable));
        bool isValue = type.IsValueType || type == typeof(string);
        bool isConstant = field.IsInitOnly && (isValue || isService);
        return !isConstant;
    }
}
