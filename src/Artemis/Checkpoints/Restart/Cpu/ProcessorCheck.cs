using System.Runtime.Intrinsics.X86;

namespace Ccr.Artemis;

/// <summary>
/// Checks before a restart that this CPU has all registers in the checkpoint. Otherwise the kernel would kill the
/// program at once. The signal frame lists them, in checkpoints of every version.
/// </summary>
internal static class ProcessorCheck
{
    private static readonly (uint Bits, string Name)[] Names =
    [
        (1 << 2, "AVX"), (3 << 3, "MPX"), (7 << 5, "AVX-512"), (1 << 9, "protection keys"), (3 << 17, "AMX"),
        (1 << 19, "APX"),
    ];

    /// <summary>What this processor has, as bits of XCR0.</summary>
    internal static uint Here => X86Base.IsSupported ? (uint)X86Base.CpuId(0xD, 0).Eax : uint.MaxValue;

    /// <exception cref="InvalidDataException">It lacks some; the message names them.</exception>
    internal static void Run(byte[] head, CheckpointImage image, SegmentStore segments, uint here)
    {
        MemberHead member = new SlabView(head).IsGroup
            ? GroupHead.Read(new SlabView(head)).First(one => one.Slot != MemberHead.InitSlot)
            : new MemberHead(0, MemberHead.FirstSlot, head);
        ProcessMemory memory = new(image, segments, member.Base);
        uint lacks = (SignalFrames.First(new SlabView(member.Head), memory)?.Features ?? 0) & ~here;
        if (lacks != 0)
        {
            IEnumerable<string> names = Names.Where(one => (one.Bits & lacks) != 0).Select(one => one.Name);
            throw new InvalidDataException(
                $"Checkpoint {image.Number} was taken on a CPU with "
                + $"{string.Join(" and ", names.DefaultIfEmpty("registers"))}, which this one lacks. Restart it on a "
                + "machine with the same CPU features. Nothing was modified.");
        }
    }
}
