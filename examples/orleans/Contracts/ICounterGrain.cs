namespace Counters;

/// <summary>Counts its calls twice: in storage, and in memory alone.</summary>
public interface ICounterGrain : IGrainWithStringKey
{
    /// <summary>
    /// A list in Redis. If a grain starts while it still runs elsewhere, it adds the name of that other silo.
    /// </summary>
    const string DoubledKey = "doubled";

    Task<Answer> Count();
}

/// <summary>
/// Both counts after the call, the major version of the build that answered, and the name of its silo.
/// </summary>
[GenerateSerializer, Immutable]
public sealed record Answer(int Stored, int InMemory, int Build, string Silo);
