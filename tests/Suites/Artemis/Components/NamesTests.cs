using System.Runtime;
using System.Text.Json;
using Ccr.Client;

namespace Ccr.Artemis.Tests;

/// <summary>A rename in the code must not change a format, or silently slow a failover down.</summary>
public sealed class NamesTests
{
    [Fact]
    public void The_messages_on_the_door_socket_keep_their_names() => Assert.Equal(
        "Open Run Restart Built Mark Commit Holds Switchover End Close Done Failed Waits Opened Closed Say Abort "
        + "HasOutput DropInput",
        string.Join(' ', Enum.GetNames<DoorMessageKind>()));

    [Fact]
    public void The_undo_records_keep_the_names_that_the_jacket_writes() => Assert.Equal(
        "Nothing Folder Moved Exchanged Name Length Content Metadata", string.Join(' ', Enum.GetNames<UndoKind>()));

    [Fact]
    public void The_list_of_parts_keeps_its_property_names()
    {
        PartHistoryEntry entry = Assert.Single(JsonSerializer.Deserialize(
            """[{ "Since": 7, "Parts": { "osaka": 2 } }]""", PartHistoryJson.Default.PartHistoryEntryArray)!);

        Assert.Equal((7, 2), (entry.Since, entry.Parts["osaka"]));
    }

    [Fact]
    public void The_warmup_of_a_backup_compiles_the_assembly()
    {
        long before = JitInfo.GetCompiledMethodCount(currentThread: true);

        JitWarmup.CompileAll(typeof(BackupServer).Assembly, CancellationToken.None);

        // The code of doors and parts alone, which these tests do not run, has more methods than this.
        Assert.InRange(JitInfo.GetCompiledMethodCount(currentThread: true) - before, 200, long.MaxValue);
    }
}
