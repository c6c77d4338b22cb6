using System.Globalization;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>
/// A restart on another CPU, which these tests simulate by an additional feature bit. On a CPU with AVX-512,
/// <c>StoredGroupsTests</c> restarts real checkpoints of one without.
/// </summary>
[Trait("Category", "Integration")]
public sealed class CpuMigrationTests
{
    private const string Waiting = "waiting\nwaiting\n";
    private static readonly uint NewerCpu = ProcessorCheck.Here | (1 << 30);

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2)]
    public async Task Registers_survive_in_nested_handlers_and_in_the_next_checkpoint(bool isNewer, int moved)
    {
        using Work work = new();
        await using Jacketed program = await StartAndKillAsync(work);

        await program.RestartAsync(processor: isNewer ? NewerCpu : null);
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();
        work.Write("go", "");

        string report = $"2 intact, {moved} moved\n";
        Assert.Equal((0, Waiting + report + report), (await program.EndAsync(), work.Said()));
    }

    /// <summary>On a CPU that lacks them, <c>StoredGroupsTests</c> restarts real checkpoints with them.</summary>
    [Fact]
    public async Task A_cpu_may_lack_the_registers_that_no_program_can_use()
    {
        const uint Unusable = XsaveArea.ProtectionKeys | XsaveArea.Mpx | XsaveArea.TileSettings;
        using Work work = new();
        await using Jacketed program = await StartAndKillAsync(work);

        await program.RestartAsync(processor: NewerCpu & ~Unusable);
        await program.TakeAsync();
        work.Write("go", "");

        const string Report = "2 intact, 2 moved\n";
        Assert.Equal((0, Waiting + Report + Report), (await program.EndAsync(), work.Said()));
    }

    [Fact]
    public async Task The_loader_reserves_room_for_all_registers_of_the_new_cpu()
    {
        using Work work = new();
        await using Jacketed program = await StartAndKillAsync(work);

        await program.RestartAsync(processor: NewerCpu);

        string[] code = File.ReadLines($"/proc/{program.Pid}/maps")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Single(map => map[1] == "r-xp" && map[^1].Contains("/ld-linux", StringComparison.Ordinal));
        (long start, long end) = (Hex(code[0].Split('-')[0]), Hex(code[0].Split('-')[1]));
        List<LoaderBuffer> buffers = LoaderBuffer.Find(code[^1], Hex(code[2]), end - start);
        using BinaryReader memory = new(File.OpenRead($"/proc/{program.Pid}/mem"));
        Assert.NotEmpty(buffers);
        Assert.All(buffers, buffer =>
        {
            memory.BaseStream.Position = start + buffer.SizeAt;
            Assert.InRange(memory.ReadInt64(), XsaveArea.SizeHere(buffer.Features) + 128, 1 << 14);
        });
    }

    private static long Hex(string digits) => long.Parse(digits, NumberStyles.HexNumber, null);

    private static async Task<Jacketed> StartAndKillAsync(Work work)
    {
        Jacketed program = await Jacketed.StartAsync(work.Folder, $"-- {Rounds.Named("vectors")} > output 2>&1");
        await Until.TrueAsync(() => work.Said() == Waiting, "both processes wait in their handlers");
        await program.TakeAsync();
        await program.KillAsync();
        return program;
    }
}
