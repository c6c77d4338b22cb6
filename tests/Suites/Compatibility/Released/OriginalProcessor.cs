using System.Runtime.Intrinsics.X86;

namespace Ccr.Released.Tests;

/// <summary>A checkpoint restarts only on a processor with all registers that it has saved.</summary>
internal static class OriginalProcessor
{
    private const int Avx = 1 << 2, Avx512 = 7 << 5, ProtectionKeys = 1 << 9; // bits of XCR0

    /// <summary>The checkpoints of 53056bd and 84610335 need this. Virtual machines can lack it.</summary>
    public static void RequireProtectionKeys() => Require(ProtectionKeys, "protection keys", "flag pku");

    /// <summary>The checkpoints of 3ea278a1 and 824f871f need this.</summary>
    public static void RequireAvx512AndProtectionKeys() =>
        Require(Avx512 | ProtectionKeys, "AVX-512 and protection keys", "flags avx512f and pku");

    /// <summary>The checkpoint of 44657c39 needs only this.</summary>
    public static void RequireAvx() => Require(Avx, "AVX", "flag avx");

    private static void Require(int registers, string name, string flags)
    {
        if ((registers & ~X86Base.CpuId(0xD, 0).Eax) != 0)
        {
            throw new MissingPrerequisiteException($"a CPU with {name}", $"use a machine with the CPU {flags}");
        }
    }
}
