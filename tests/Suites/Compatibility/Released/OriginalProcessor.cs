using System.Runtime.Intrinsics.X86;

namespace Ccr.Released.Tests;

/// <summary>A checkpoint restarts only on a processor with all registers that its program can have used.</summary>
internal static class OriginalProcessor
{
    private const int Avx = 1 << 2, Avx512 = 7 << 5; // bits of XCR0

    /// <summary>The checkpoints of 3ea278a1 and 824f871f need this.</summary>
    public static void RequireAvx512() => Require(Avx512, "AVX-512", "flag avx512f");

    /// <summary>The checkpoints of 53056bd, 84610335, 44657c39 and 045b0823 need only this.</summary>
    public static void RequireAvx() => Require(Avx, "AVX", "flag avx");

    private static void Require(int registers, string name, string flags)
    {
        if ((registers & ~X86Base.CpuId(0xD, 0).Eax) != 0)
        {
            throw new MissingPrerequisiteException($"a CPU with {name}", $"use a machine with the CPU {flags}");
        }
    }
}
