using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace Quark.Version.Client;

/// <summary>
/// Which actors belong to the target of a rollout.
/// The rule is that of common/rules/rollouts/rollout.c and docs/reference/versions.md.
/// </summary>
public static class RolloutSlots
{
    /// <summary>How many slots there are.</summary>
    public const int Slots = 1024;

    private const int AllBasisPoints = 10000;

    /// <summary>The slot that an actor belongs to for good: 0 to 1023.</summary>
    public static int Slot(string actorType, string actorId) =>
        (int)(XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{actorType}\0{actorId}")) % Slots);

    /// <summary>
    /// Whether the rollout with this number gives the slot to its target, at a share in hundredths of a percent.
    /// </summary>
    public static bool Takes(ulong rollout, uint basisPoints, int slot) =>
        Rank(rollout, slot) < ((ulong)basisPoints * Slots + AllBasisPoints - 1) / AllBasisPoints;

    /// <summary>
    /// The slot's place in the order that a rollout's number or a service's <c>slot_order</c> gives all slots.
    /// </summary>
    internal static uint Rank(ulong order, int slot)
    {
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, order);
        ulong hash = XxHash64.HashToUInt64(number);

        return (uint)(((2 * (hash & 511) + 1) * (ulong)slot + (hash >> 32)) % Slots);
    }
}
