using System.Runtime.Intrinsics.X86;

namespace Ccr.Released.Tests;

/// <summary>A checkpoint restarts only on a processor with all registers that it has saved.</summary>
internal static class OriginalProcessor
{
    private const int ProtectionKeys = 1 << 9; // a bit of XCR0

    /// <summary>The checkpoints of 53056bd and 84610335 need this. Virtual machines can lack it.</summary>
    public static void RequireProtectionKeys()
    {
        if ((X86Base.CpuId(0xD, 0).Eax & ProtectionKeys) == 0)
        {
            throw new MissingPrerequisiteException("a CPU with protection keys", "use a machine with the CPU flag pku");
        }
    }
}
