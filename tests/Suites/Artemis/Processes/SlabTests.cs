using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>The slabs hold the program's memory, so none may outlast the group.</summary>
[Trait("Category", "Integration")]
public sealed class SlabTests
{
    [Fact]
    public async Task A_killed_group_leaves_no_file_with_its_memory()
    {
        await using Doored group = new();
        group.Run("--", "/bin/sh", "-c", "echo ready; exec sleep 600");
        await group.UntilAsync(() => group.Said.Contains("ready", StringComparison.Ordinal), "the program runs");
        Assert.True(await group.CcrctlAsync("checkpoint", "p") == 0, group.Said);
        string[] mapped =
        [
            .. File.ReadLines($"/proc/{group.Group.First}/maps")
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(map => map[1] == "rw-s").Select(map => map[5]),
        ];

        _ = Signals.Send(group.Group.Server!.Value, Signals.Kill);
        await group.KillAsync();

        Assert.NotEmpty(mapped);
        Assert.DoesNotContain(mapped, File.Exists);
    }
}
