using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Quark.Version.Orleans;

/// <summary>
/// Lets the persistent states of one grain travel only between silos with the same code.
/// A migration sends members by their positions, and storage usually has their names.
/// So another build may read storage well, and still mix up the members that it is sent.
///
/// The states travel under keys that begin with the name of the code.
/// A silo with other code, or without the package, finds no state under its own keys, and Orleans then reads storage.
/// </summary>
internal sealed class StoredStates(string code) : IGrainMigrationParticipant
{
    private readonly List<IGrainMigrationParticipant> states = [];
    private readonly List<IGrainMigrationParticipant> arrived = [];
    private IRehydrationContext? arrival;

    public bool CameByMove { get; private set; }

    /// <summary>
    /// Orleans makes the state of a <c>Grain&lt;T&gt;</c> only while the grain arrives, so this may come after
    /// <see cref="OnRehydrate"/>.
    /// </summary>
    public void Add(IGrainMigrationParticipant state)
    {
        states.Add(state);
        Restore(state);
    }

    /// <summary>Whether the state has come with the grain. It is false after <see cref="EndArrival"/>.</summary>
    public bool IsArriving(IGrainMigrationParticipant state) => arrived.Contains(state);

    /// <summary>Call it when Orleans has set up the grain's states.</summary>
    public void EndArrival()
    {
        arrival = null;
        arrived.Clear();
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext) =>
        states.ForEach(state => state.OnDehydrate(new Sent(dehydrationContext, code)));

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        arrival = rehydrationContext;
        CameByMove = true;
        states.ForEach(Restore);
    }

    private void Restore(IGrainMigrationParticipant state)
    {
        if (arrival is null)
        {
            return;
        }

        var received = new Received(arrival, code);
        state.OnRehydrate(received);
        if (received.WasFound)
        {
            arrived.Add(state);
        }
    }

    private static IEnumerable<string> KeysWith(string prefix, IEnumerable<string> keys) =>
        keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).Select(key => key[prefix.Length..]);

    private sealed class Sent(IDehydrationContext inner, string prefix) : IDehydrationContext
    {
        public IEnumerable<string> Keys => KeysWith(prefix, inner.Keys);

        public void AddBytes(string key, ReadOnlySpan<byte> value) => inner.AddBytes(prefix + key, value);

        public void AddBytes<T>(string key, Action<T, IBufferWriter<byte>> valueWriter, T value) =>
            inner.AddBytes(prefix + key, valueWriter, value);

        public bool TryAddValue<T>(string key, T? value) => inner.TryAddValue(prefix + key, value);
    }

    private sealed class Received(IRehydrationContext inner, string prefix) : IRehydrationContext
    {
        public bool WasFound { get; private set; }

        public IEnumerable<string> Keys => KeysWith(prefix, inner.Keys);

        public bool TryGetBytes(string key, out ReadOnlySequence<byte> value) =>
            WasFound = inner.TryGetBytes(prefix + key, out value);

        public bool TryGetValue<T>(string key, [NotNullWhen(true)] out T? value) =>
            WasFound = inner.TryGetValue(prefix + key, out value);
    }
}
