using Ccr.Artemis;
using Ccr.Ccrctl;
using Ccr.Demo;
using Ccr.Released.Tests;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>
/// A program of release 045b0823, alone and on the primary tokyo with the backup osaka. It has inherited two pipes, and
/// has read "first" from its standard input before the last checkpoint. Descriptor 3 has carried data afterwards, which
/// only the launcher has recorded. When the file "go" exists, the program prints what it has read, and exits.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredInputTests
{
    private const string Group = "reader";

    /// <param name="hasRecords">Without the launcher's records, only the checkpoint tells of the input.</param>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restart_loses_the_input_only_with_consent(bool hasRecords)
    {
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("checkpoint", ServerArchive.Eighth);
        if (!hasRecords)
        {
            Directory.Delete(new GroupFolder(machine.PathOf("groups"), Group).Connections, recursive: true);
        }

        await AssertLossAsync(machine, hasRecords, "artemis", "restart", Group, "--dir", "groups");
    }

    [Fact]
    public async Task The_backup_knows_the_input_from_its_checkpoint()
    {
        OriginalProcessor.RequireAvx512();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("pair", ServerArchive.Eighth);
        await machine.StartNodeAsync("osaka");

        await AssertLossAsync(
            machine, hasRecords: false, "--data", "osaka", "artemis", "restart", Group, "--dir", "osaka-groups");
    }

    [Fact]
    public async Task The_backup_rejects_another_trusted_node()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("pair", ServerArchive.Eighth);
        Assert.Equal("tokyo", new GroupFolder(machine.PathOf("osaka-groups"), Group).Sender);
        await machine.StartNodeAsync("osaka");
        await machine.StartNodeAsync("kyoto");
        ServiceProcess backup = Start(
            machine, "--data", "osaka", "artemis", "backup", Group, "--dir", "osaka-groups", "--listen",
            "127.0.0.1:26443");
        await machine.WaitForOutputAsync(backup, "keeps");

        Start(
            machine, "--data", "kyoto", "artemis", "run", "--group", Group, "--dir", "kyoto-groups", "--backup",
            "osaka", "--every", "200ms", "--", "sleep", "600");

        string log = Path.Combine(new GroupFolder(machine.PathOf("kyoto-groups"), Group).Root, "server.log");
        await Until.TrueAsync(
            () => File.Exists(log) && File.ReadAllText(log).Contains("only from tokyo", StringComparison.Ordinal),
            "kyoto is rejected", 120_000);
    }

    private static async Task AssertLossAsync(OriginalMachine machine, bool hasRecords, params string[] restart)
    {
        await File.WriteAllTextAsync(machine.PathOf("go"), "");
        ServiceProcess refused = Start(machine, restart);
        await machine.AssertExitsAsync(ExitCodes.Refused, refused);
        string why = machine.OutputOf(refused);
        Assert.Contains("standard input has carried data", why, StringComparison.Ordinal);
        Assert.Equal(hasRecords, why.Contains("descriptor 3 has carried data", StringComparison.Ordinal));

        ServiceProcess accepted = Start(machine, [.. restart, "--accept-loss"]);
        await machine.AssertExitsAsync(0, accepted);
        Assert.Contains("kept first\n", machine.OutputOf(accepted), StringComparison.Ordinal);
    }

    /// <summary>The PID namespace ends the program with the test.</summary>
    private static ServiceProcess Start(OriginalMachine machine, params string[] arguments) => machine.Run(
    [
        "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", "\"$@\" </dev/null; exit $?", "sh",
        ThisBuild.Dotnet, "/var/tmp/programs/ccrctl.dll", .. arguments,
    ]);
}
