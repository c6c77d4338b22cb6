using System.Runtime.Intrinsics.X86;

namespace Ccr.Artemis;

/// <summary>
/// Checks before a restart that this CPU has all registers that the program can have used. Otherwise the kernel would
/// kill the program at once. The signal frame lists them, in checkpoints of every version.
/// </summary>
internal static class ProcessorCheck
{
    private const int Ospke = 1 << 4;

    private static readonly (uint Bits, string Name)[] Names =
    [
        (1 << 2, "AVX"), (7 << 5, "AVX-512"), (3 << 17, "AMX"), (1 << 19, "APX"),
    ];

    /// <summary>What this processor has, as bits of XCR0. The kernel may have left protection keys disabled.</summary>
    internal static uint Here => X86Base.IsSupported
        ? (uint)X86Base.CpuId(0xD, 0).Eax & ~((X86Base.CpuId(7, 0).Ecx & Ospke) == 0 ? XsaveArea.ProtectionKeys : 0)
        : uint.MaxValue;

    /// <exception cref="InvalidDataException">It lacks some; the message names them.</exception>
    internal static void Run(byte[] head, CheckpointImage image, SegmentStore segments, uint here)
    {
        MemberHead member = new SlabView(head).IsGroup
            ? GroupHead.Read(new SlabView(head)).First(one => one.Slot != MemberHead.InitSlot)
            : new MemberHead(0, MemberHead.FirstSlot, head);
        ProcessMemory memory = new(image, segments, member.Base);
        uint lacks = (SignalFrames.First(new SlabView(member.Head), memory)?.Needed ?? 0) & ~here;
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
