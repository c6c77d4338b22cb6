using Ccr.Artemis.Tests.Support;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests;

/// <summary>A group whose checkpoints another node keeps too, under TLS; the program is scripted.</summary>
public sealed class BackupTests
{
    [Fact]
    public async Task A_checkpoint_is_committed_here_and_at_the_backup()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        for (int number = 1; number <= 3; number++)
        {
            CcrOutcome outcome = await bench.TakeAsync(jacket);
            Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);
            jacket.IsHeldBy(bench.Backup.Store, number);
            jacket.Program.Run(20);
        }

        Assert.Equal(CheckpointStatus.Committed, BackupBench.StatusOf(bench.Backup.Store)[^1]);
        Assert.Equal(
            bench.Server.Store.Segments.All.Select(file => file.ToName()),
            bench.Backup.Store.Segments.All.Select(file => file.ToName()));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_status_that_cannot_be_replaced_is_removed()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        await Until.TrueAsync(() => File.Exists(bench.Folder.StatusFile), "there is a status");
        Directory.CreateDirectory(bench.Folder.StatusFile + ".fresh");

        using FakeJacket jacket = await bench.ProgramAsync();

        await Until.TrueAsync(() => !File.Exists(bench.Folder.StatusFile), "it is removed");
        Assert.False(GroupStatus.Read(bench.Folder, DateTimeOffset.UtcNow).IsProtected);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_backup_from_a_snapshot_is_behind_until_the_next_checkpoint()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        string journal = Path.Combine(bench.Kept.Root, "journal");
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        byte[] snapshot = await File.ReadAllBytesAsync(journal);
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        await bench.StopBackupAsync();
        await File.WriteAllBytesAsync(journal, snapshot);

        await bench.StartBackupAsync();

        await Until.TrueAsync(
            () => GroupStatus.Read(bench.Folder, DateTimeOffset.UtcNow).Has(StatusProblem.Behind), "it is reported");
        Assert.Matches("only checkpoint 1, .* released checkpoint 2.* lose", bench.Backup.Loss);
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        Assert.Null(bench.Backup.Loss);
    }

    [Fact]
    public async Task A_refused_checkpoint_keeps_the_backup_from_no_later_one()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        Task<CcrOutcome> refused = bench.Server.CheckpointAsync();
        await jacket.ObeyAsync(Failure.Unsupported);

        Assert.Equal(
            "because of Unsupported", (await refused.WaitAsync(BackupLimits.TransferTimeout / 2)).Refusal!.Text);
        CcrOutcome next = await bench.TakeAsync(jacket).WaitAsync(BackupLimits.TransferTimeout / 2);
        Assert.True(next.IsCommitted, next.Refusal?.Text);
    }

    [Fact]
    public async Task Without_its_backup_no_checkpoint_is_committed_and_afterwards_the_chain_is_whole()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        await bench.StopBackupAsync();
        jacket.Program.Run(20);

        await Assert.ThrowsAsync<CcrRefusedException>(() => bench.Server.CheckpointAsync());

        await bench.StartBackupAsync();
        CcrOutcome outcome = await bench.TakeAsync(jacket);
        Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);
        jacket.IsHeldBy(bench.Backup.Store, jacket.LastNumber);
    }

    [Fact]
    public async Task An_action_that_takes_the_program_along_has_its_backup_too()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        await using CcrClient client = await CcrClient.ConnectAsync(bench.Tokyo.Layout.ManagerSocket);
        await using AtomicAction action = await client.TransOpenAsync([bench.Server.Name]);
        Task<CcrOutcome> closing = action.TransCloseAsync();
        await jacket.ObeyAsync();
        Assert.True((await closing).IsCommitted);
        jacket.IsHeldBy(bench.Backup.Store, jacket.LastNumber);
        Assert.Equal([CheckpointStatus.Committed], BackupBench.StatusOf(bench.Backup.Store));
    }

    [Fact]
    public async Task Files_that_nobody_has_open_come_over_with_the_settings_that_say_so()
    {
        DirectoryInfo files = Directory.CreateTempSubdirectory("ccr-f");
        try
        {
            await using BackupBench bench = await BackupBench.StartAsync(files: files.FullName);
            using FakeJacket jacket = await bench.ProgramAsync();
            string deep = Path.Combine(files.CreateSubdirectory("a").FullName, "log");
            await File.WriteAllTextAsync(deep, "1\n");
            await bench.TakeAsync(jacket);
            await File.AppendAllTextAsync(deep, "2\n");
            await File.WriteAllTextAsync(Path.Combine(files.FullName, "new"), "");
            await bench.TakeAsync(jacket);
            await File.AppendAllTextAsync(deep, "3\n");
            await File.WriteAllTextAsync(Path.Combine(files.FullName, "later"), "");

            CheckpointImage image = bench.Backup.Store.Segments.ImageOf(2);
            Assert.Equal([files.FullName], GroupSettings.Read(bench.Kept)!.Files);
            DisplacedFiles aside = new(Path.Combine(bench.Kept.Root, "undone"));
            DirectoryCapture.MoveOthers([files.FullName], bench.Kept.Root, image, aside);
            FileRestore.All(image, bench.Backup.Store.Segments, bench.Kept.Root);

            Assert.Equal("1\n2\n", await File.ReadAllTextAsync(deep));
            Assert.Equal(["a", "new"], files.GetFileSystemInfos().Select(one => one.Name).Order());
            Assert.Equal("later", Path.GetFileName(Assert.Single(aside.Moved).From));
        }
        finally
        {
            files.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Folders_with_their_rights_and_links_are_made_on_a_machine_that_has_none()
    {
        DirectoryInfo files = Directory.CreateTempSubdirectory("ccr-f");
        try
        {
            await using BackupBench bench = await BackupBench.StartAsync(files: files.FullName);
            using FakeJacket jacket = await bench.ProgramAsync();
            string data = files.CreateSubdirectory("data").FullName, empty = Path.Combine(data, "empty");
            Directory.CreateDirectory(empty);
            File.CreateSymbolicLink(Path.Combine(data, "link"), "empty");
            NamedFiles.SetRights(empty, 0x140);
            NamedFiles.SetRights(data, 0x1C0);
            await bench.TakeAsync(jacket);
            files.Delete(recursive: true);

            CheckpointImage image = bench.Backup.Store.Segments.ImageOf(1);
            DirectoryStructure.Make(image, new DisplacedFiles(Path.Combine(bench.Kept.Root, "undone")));
            DirectoryStructure.GiveRights(image);

            Assert.Equal((0x1C0, 0x140), (FileState.Under(data)?.Rights, FileState.Under(empty)?.Rights));
            Assert.Equal("empty", NamedFiles.LinkTarget(Path.Combine(data, "link")));
        }
        finally
        {
            files.Delete(recursive: true);
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task What_is_folded_here_comes_over_and_the_backup_removes_what_it_replaces()
    {
        await using BackupBench bench = await BackupBench.StartAsync(chainMax: 2);
        using FakeJacket jacket = await bench.ProgramAsync();
        for (int i = 0; i < 12; i++)
        {
            CcrOutcome outcome = await bench.TakeAsync(jacket);
            Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);
            jacket.IsHeldBy(bench.Backup.Store, jacket.LastNumber);
            jacket.Program.Run(40);
        }

        Assert.Contains(bench.Backup.Store.Segments.All, file => file.Footer.Kind == SegmentKind.Base);
        await Until.TrueAsync(
            () => bench.Backup.Store.Segments.All.Count < 10, "what no checkpoint needs is removed at the backup");
    }

    [Fact]
    public async Task What_the_programs_node_has_forgotten_does_not_stand_in_the_way()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        await using SecondServer second = new(bench.Tokyo.Node, bench.Tokyo.Layout.ManagerSocket);
        await second.Registered;
        using (FakeJacket first = await bench.ProgramAsync())
        {
            Assert.True((await bench.TakeAsync(first)).IsCommitted);
            bench.RememberDisk();
            first.Program.Run(20);
            await using CcrClient client = await CcrClient.ConnectAsync(bench.Tokyo.Layout.ManagerSocket);
            await using AtomicAction action = await client.TransOpenAsync([bench.Server.Name, second.Name]);
            Task<CcrOutcome> closing = action.TransCloseAsync();
            await first.ObeyAsync();
            await Until.TrueAsync(
                () => BackupBench.StatusOf(bench.Backup.Store)[^1] == CheckpointStatus.Ready, "it is promised there");
            second.Vote(BranchVote.Refuse("no"));
            Assert.False((await closing).IsCommitted);
        }

        await bench.Server.DisposeAsync();
        bench.GoBackToDisk(); // the second checkpoint was never forced there
        await bench.StartServerAsync();
        using FakeJacket again = await bench.ProgramAsync();
        CcrOutcome outcome = await bench.TakeAsync(again); // its number is known at the backup
        again.Program.Run(20);
        outcome = outcome.IsCommitted ? outcome : await bench.TakeAsync(again);

        Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);
        again.IsHeldBy(bench.Backup.Store, again.LastNumber);
    }

    [Fact]
    public async Task A_program_that_was_taken_over_is_ended_where_it_ran()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        Assert.False(bench.Killed.Task.IsCompleted);

        await bench.TakeOverAsync();

        Assert.Equal(Environment.ProcessId, await bench.Killed.Task.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task A_program_that_was_taken_over_during_its_start_is_ended()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        await using WitnessServer witness =
            await WitnessServer.StartAsync(
                bench.Osaka.Folder, "127.0.0.1:0", null, new DelegateLogger(bench.Logged.Enqueue));
        await witness.Registered.WaitAsync(TimeSpan.FromSeconds(30));
        await bench.Server.DisposeAsync();
        await bench.StartServerAsync(witness: "osaka");
        await bench.Server.PrepareRunAsync(bench.Logged.Enqueue);
        await bench.WinAtWitnessAsync();

        using FakeJacket jacket = await bench.ProgramAsync();

        Assert.Equal(Environment.ProcessId, await bench.Killed.Task.WaitAsync(TimeSpan.FromSeconds(20)));
    }

    [Fact]
    public async Task The_backup_follows_a_new_run_of_its_own_primary()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using (FakeJacket first = await bench.ProgramAsync())
        {
            await bench.TakeAsync(first);
        }

        await bench.Server.DisposeAsync();
        bench.Folder.ForgetCheckpoints();
        bench.Folder.ForgetCheckpoints(); // the first attempt to start the new version has failed
        await bench.StartServerAsync();
        using FakeJacket second = await bench.ProgramAsync();

        CcrOutcome outcome = await bench.TakeAsync(second);

        Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);
        second.IsHeldBy(bench.Backup.Store, second.LastNumber);
    }

    [Fact]
    public async Task The_checkpoints_of_another_run_are_not_mixed_with_these()
    {
        await using BackupBench bench = await BackupBench.StartAsync();
        using (FakeJacket first = await bench.ProgramAsync())
        {
            await bench.TakeAsync(first);
            await bench.TakeAsync(first);
        }

        await bench.Server.DisposeAsync();
        Directory.Delete(bench.Folder.Root, recursive: true);
        await bench.StartServerAsync();
        using FakeJacket second = await bench.ProgramAsync();

        CcrOutcome outcome = await bench.TakeAsync(second);

        Assert.False(outcome.IsCommitted);
        Assert.Contains("artemis remove counter", outcome.Refusal!.Text, StringComparison.Ordinal);
    }
}
