using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// The cluster node tokyo of release 84610335 was killed after a commit record. It has the file cluster.position, and
/// it has raised the lead in the key "origin".
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz etcd")]
public sealed class StoredPositionTests
{
    private const string Url = "http://127.0.0.1:26521", OldCopy = "etcd is an old copy";

    [Fact]
    public async Task The_same_etcd_is_not_taken_for_a_restore()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("etcd", StoredServer.Release);
        string[] Position() => File.ReadAllText(machine.PathOf("tokyo/cluster.position")).Split(' ');
        string[] stored = Position();

        // Not with File, whose lock would conflict with that of the file Server.
        async Task<bool> IsCommittedAsync() => await Record.ExceptionAsync(
            () => Archive.RunAsync("grep", "-qx", "70", machine.PathOf("tokyo/files/alice"))) is null;
        Assert.False(await IsCommittedAsync());

        ServiceProcess node = Start(machine, "member");

        await Until.TrueAsync(
            async () => Position()[2] != stored[2] && await IsCommittedAsync(), () => machine.OutputOf(node),
            Wait.Limit * 4);
        Assert.Equal(stored[1], Position()[1]); // the ID of etcd's history
        Assert.DoesNotContain(OldCopy, machine.OutputOf(node), StringComparison.Ordinal);
    }

    /// <summary>The earlier copy is consistent in itself. Only the node's file shows that it is old.</summary>
    [Fact]
    public async Task An_earlier_copy_of_etcd_contradicts_the_stored_position()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("etcd", StoredServer.Release);

        ServiceProcess node = Start(machine, "earlier-member");

        await Until.TrueAsync(
            () => Task.FromResult(machine.OutputOf(node).Contains(OldCopy, StringComparison.Ordinal)),
            () => machine.OutputOf(node), Wait.Limit * 4);
    }

    private static ServiceProcess Start(OriginalMachine machine, string member)
    {
        machine.Run(
        [
            "etcd", $"--data-dir={member}", $"--listen-client-urls={Url}", $"--advertise-client-urls={Url}",
            "--listen-peer-urls=http://127.0.0.1:26522",
        ]);
        return machine.Start(
            "ccr-node", "--config", "node.json", "--node", "tokyo", "--data", "tokyo", "--listen=127.0.0.1:26531",
            "--cluster", $"{Url}/released");
    }
}
