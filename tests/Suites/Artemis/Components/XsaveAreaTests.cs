namespace Ccr.Artemis.Tests;

/// <summary>The sizes and offsets are those that CPUID reports on each kind of CPU.</summary>
public sealed class XsaveAreaTests
{
    private const int Absent = -1;

    private static readonly Dictionary<string, (int Size, int Avx512, int Keys)> Cpus = new()
    {
        ["Haswell"] = (832, Absent, Absent),
        ["Zen 3"] = (2440, Absent, 2432),
        ["Zen 4 without keys"] = (2432, 832, Absent),
        ["Zen 4"] = (2440, 832, 2432),
        ["Ice Lake without keys"] = (2688, 1088, Absent),
        ["Ice Lake"] = (2696, 1088, 2688),
        ["Sapphire Rapids"] = (2816, 1088, 2688),
    };

    /// <summary>The numbers are bits of XCR0. Only the last case has AMX tiles.</summary>
    [Theory]
    [InlineData(0x207, 0x7)]
    [InlineData(0x2ff, 0xe7)]
    [InlineData(0x202e7, 0xe7)]
    [InlineData(0x602e7, 0x600e7)]
    public void Registers_that_no_program_can_use_are_not_needed_and_can_be_dropped(uint saved, uint needed)
    {
        byte[] bytes = new byte[2820];
        BitConverter.GetBytes(saved).CopyTo(bytes, 472);
        BitConverter.GetBytes(saved).CopyTo(bytes, 512);

        XsaveArea converted = new XsaveArea(bytes).Within(needed);

        Assert.Equal(needed, new XsaveArea(bytes).Needed);
        Assert.Equal((needed, needed), (converted.Features, BitConverter.ToUInt32(converted.Bytes, 512)));
    }

    [Theory]
    [InlineData("Haswell", "Zen 4")]
    [InlineData("Haswell", "Ice Lake")]
    [InlineData("Zen 3", "Ice Lake")]
    [InlineData("Zen 3", "Haswell")]
    [InlineData("Zen 4", "Ice Lake without keys")]
    [InlineData("Ice Lake", "Zen 4 without keys")]
    [InlineData("Zen 4 without keys", "Ice Lake without keys")]
    [InlineData("Zen 4", "Sapphire Rapids")]
    [InlineData("Ice Lake without keys", "Zen 4")]
    [InlineData("Ice Lake", "Zen 4")]
    [InlineData("Ice Lake", "Sapphire Rapids")]
    public void Each_register_moves_to_the_offset_of_the_new_cpu(string oldCpu, string newCpu)
    {
        var (from, to) = (Cpus[oldCpu], Cpus[newCpu]);
        byte[] saved = new byte[from.Size + 4];
        TestSeed.Random(1).NextBytes(saved);

        byte[] converted = new XsaveArea(saved).Convert(to.Size).Bytes;

        Assert.Equal(saved[..468], converted[..468]);
        Assert.Equal(saved[472..480], converted[472..480]);
        Assert.Equal(saved[484..832], converted[484..832]);
        foreach (var (oldAt, newAt, length) in new[] { (from.Avx512, to.Avx512, 1600), (from.Keys, to.Keys, 8) })
        {
            Assert.True(
                oldAt == Absent || newAt == Absent
                || saved.AsSpan(oldAt, length).SequenceEqual(converted.AsSpan(newAt, length)));
        }

        int Number(int at) => BitConverter.ToInt32(converted, at);
        Assert.Equal((to.Size + 4, to.Size, 0x46505845), (Number(468), Number(480), Number(to.Size)));
    }
}
