using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Tests;

/// <summary>The manager is of release 0.2.0, which has no health report.</summary>
public sealed class OlderManagerTests
{
    private readonly Shell _shell = new();

    [Theory]
    [InlineData(3, "check")]
    [InlineData(3, "check", "--all")]
    [InlineData(1, "drain")]
    [InlineData(1, "rollbacks")]
    [InlineData(1, "rollback", "3.1")]
    [InlineData(1, "peer", "gone", "osaka")]
    [InlineData(1, "server", "gone", "tokyo.bank")]
    [InlineData(1, "peer", "retire", "osaka")]
    public async Task It_is_not_sent_what_it_does_not_know(int code, params string[] command)
    {
        await using FakeManager manager = new(_ => null);

        Assert.Equal(code, await _shell.RunAsync(["--data", manager.Folder, .. command]));

        Assert.Contains("tokyo runs an older release", $"{_shell.Output}{_shell.Error}", StringComparison.Ordinal);
        Assert.Empty(manager.Asked);
    }

    [Theory]
    [InlineData(3, "orders: Connection refused.")]
    [InlineData(0, "orders: x: Rolled back manually. Its manager has not recorded that yet.")]
    public async Task Its_notes_show_whether_all_databases_were_read(int code, string note)
    {
        await using FakeManager manager = new(ask => new Orphans(((AskOrphans)ask).Reference, [], [note]));

        Assert.Equal(code, await _shell.RunAsync("--data", manager.Folder, "orphans"));
    }
}
