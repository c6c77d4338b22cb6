using Ccr.Artemis.Tests.Support;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests;

/// <summary>Restarts through the checkpoint server, with a real manager and a scripted program.</summary>
public sealed class RestartTests
{
    [Fact]
    public async Task What_was_made_beside_a_file_after_the_checkpoint_is_moved_aside()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        string made = Path.Combine(bench.Folder.Root, "rows.db-journal");
        await File.WriteAllTextAsync(made, "since");
        Note(bench, 1, "nothing-0-0-0", made);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member")); // the test's process stands for a dead program

        TaskCompletionSource<string> told = new();
        (Task<RestartReport> restarting, Task<FakeJacket> restored) = Restart(bench, jacket.Program, told);
        await restarting.WaitAsync(TimeSpan.FromSeconds(20));
        using FakeJacket running = await restored;

        Assert.False(File.Exists(made));
        Assert.Equal("since", await File.ReadAllTextAsync(Path.Combine(bench.Folder.Undone, "rows.db-journal")));
        Assert.Contains("was created after checkpoint 1", await told.Task, StringComparison.Ordinal);
        Assert.Empty(bench.Folder.UndoLog.Since(0));
    }

    [Fact]
    public async Task A_checkpoint_that_a_restart_went_back_behind_is_resumed_only_with_its_loss()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        await bench.TakeAsync(jacket);
        FakeProgram program = jacket.Program;
        foreach ((long at, string said) in new[] { (1L, ""), (2L, "their state at checkpoint 1") })
        {
            jacket.Dispose();
            File.Delete(Path.Combine(bench.Folder.Root, "member"));
            if (at == 2)
            {
                await Assert.ThrowsAsync<CheckpointFailedException>(() => Restart(bench, program, new(), at).Report);
            }

            TaskCompletionSource<string> told = new();
            (Task<RestartReport> restarting, Task<FakeJacket> restored) =
                Restart(bench, program, told, at, acceptsLoss: at == 2);
            await restarting.WaitAsync(TimeSpan.FromSeconds(20));
            jacket = await restored;
            Assert.Equal(said.Length > 0, told.Task.IsCompleted);
            Assert.Contains(said, told.Task.IsCompleted ? await told.Task : "", StringComparison.Ordinal);
        }

        jacket.Dispose();
    }

    [Fact]
    public async Task A_restart_waits_while_a_newer_one_is_in_doubt_and_says_so()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        await using SecondServer second = new(bench.Manager.Node, bench.Manager.Layout.ManagerSocket);
        await second.Registered;
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        jacket.Program.Run(10);
        await using CcrClient client = await bench.ClientAsync();
        Task<CcrOutcome> closing = await bench.PromiseAsync(jacket, client, second);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member")); // the test's process stands for a dead program

        TaskCompletionSource<string> told = new();
        (Task<RestartReport> restarting, Task<FakeJacket> restored) = Restart(bench, jacket.Program, told);
        Assert.Contains("is in doubt", await told.Task.WaitAsync(TimeSpan.FromSeconds(30)), StringComparison.Ordinal);
        Assert.False(restarting.IsCompleted);
        second.Vote(BranchVote.Ready);

        Assert.Equal(2, (await restarting.WaitAsync(TimeSpan.FromSeconds(20))).Number);
        Assert.True((await closing).IsCommitted);
        using FakeJacket running = await restored;
        running.Program.GoBack(jacket.Memories[2]);
        running.Program.Run(10);
        Assert.True((await bench.TakeAsync(running)).IsCommitted);
        Assert.False(running.LastAsked.Flags.HasFlag(PrepareFlags.Full)); // an increment again
        Assert.Equal((3, 2), (bench.Checkpoints[^1].Number, bench.Checkpoints[^1].Previous));
        bench.Holds(running, 3);
    }

    [Fact]
    public async Task What_another_node_decides_is_waited_for_before_it_is_rolled_back_by_hand()
    {
        await using ServerBench bench = await ServerBench.StartAsync(node: "osaka");
        await using SecondServer second = new(bench.Manager.Node, bench.Manager.Layout.ManagerSocket);
        await second.Registered;
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        await using CcrClient client = await bench.ClientAsync();
        Task<CcrOutcome> closing = await bench.PromiseAsync(jacket, client, second);
        bench.Folder.NoteAlone(2);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member")); // the test's process stands for a dead program

        TaskCompletionSource<string> told = new();
        (Task<RestartReport> restarting, Task<FakeJacket> restored) = Restart(
            bench, jacket.Program, told, rollBack: () => second.Vote(BranchVote.Refuse("by hand")));
        Assert.Contains("is in doubt", await told.Task.WaitAsync(TimeSpan.FromSeconds(30)), StringComparison.Ordinal);

        Assert.Equal(1, (await restarting.WaitAsync(TimeSpan.FromSeconds(20))).Number);
        Assert.False((await closing).IsCommitted);
        (await restored).Dispose();
    }

    [Theory]
    [InlineData("its superior commits", 2)]
    [InlineData("its superior rolls back", 1)]
    [InlineData("nobody decides", 1)]
    public async Task A_restart_goes_on_when_the_manager_does_not_roll_back_by_hand(string meanwhile, long number)
    {
        await using ServerBench bench = await ServerBench.StartAsync(node: "osaka");
        await using SecondServer second = new(bench.Manager.Node, bench.Manager.Layout.ManagerSocket);
        await second.Registered;
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        await using CcrClient client = await bench.ClientAsync();
        Task<CcrOutcome> closing = await bench.PromiseAsync(jacket, client, second);
        bench.Folder.NoteAlone(2);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member")); // the test's process stands for a dead program

        int asked = 0;
        (Task<RestartReport> restarting, Task<FakeJacket> restored) = Restart(
            bench, jacket.Program, new TaskCompletionSource<string>(), isTakeOver: true, rollBack: () =>
            {
                if (++asked == (meanwhile == "nobody decides" ? 2 : 1))
                {
                    second.Vote(number == 2 ? BranchVote.Ready : BranchVote.Refuse("no"));
                }

                throw new InvalidOperationException("It is not live here, or the manager is not reached.");
            });

        Exception? failure = await Record.ExceptionAsync(() => restarting.WaitAsync(TimeSpan.FromSeconds(20)));
        if (failure is not null && !closing.IsCompleted)
        {
            second.Vote(BranchVote.Refuse("the test ends")); // else its Server never stops
        }

        Assert.Equal(number, (await restarting.WaitAsync(TimeSpan.Zero)).Number);
        Assert.Equal(number == 2, (await closing).IsCommitted);
        (await restored).Dispose();
    }

    [Fact]
    public async Task A_damaged_page_is_named_and_an_older_checkpoint_can_be_chosen()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        jacket.Program.Run(10);
        await bench.TakeAsync(jacket);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member"));
        Damage(bench.Folder.Segments, "0000000002.segment");

        (Task<RestartReport> refused, _) = Restart(bench, jacket.Program, new TaskCompletionSource<string>());
        CheckpointFailedException why = await Assert.ThrowsAsync<CheckpointFailedException>(() => refused);
        Assert.Contains("segment 0000000002.segment, byte 4096", why.Message, StringComparison.Ordinal);
        Assert.Contains("--at: 1", why.Message, StringComparison.Ordinal);

        (Task<RestartReport> older, Task<FakeJacket> restored) =
            Restart(bench, jacket.Program, new TaskCompletionSource<string>(), at: 1);
        Assert.Equal(1, (await older.WaitAsync(TimeSpan.FromSeconds(20))).Number);
        (await restored).Dispose();
    }

    [Fact]
    public async Task What_a_program_says_of_its_failed_restart_is_told_also_when_its_end_is_seen_first()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        FakeJacket jacket = await bench.ProgramAsync();
        await bench.TakeAsync(jacket);
        jacket.Dispose();
        File.Delete(Path.Combine(bench.Folder.Root, "member")); // the test's process stands for a dead program

        Task<RestartReport> restarting = bench.Server.RestartAsync(new RestartRequest
        {
            Launch = launch =>
            {
                _ = FailsAsync(launch);
                return Task.FromResult(77);
            },
        });

        CheckpointFailedException why = await Assert.ThrowsAsync<CheckpointFailedException>(() => restarting);
        Assert.Contains("because of System", why.Message, StringComparison.Ordinal);

        async Task FailsAsync(RestartLaunch launch)
        {
            (FakeJacket failing, _) = await FakeJacket.ConnectAsync(bench.Folder, jacket.Program, HelloMode.Restore);
            await failing.FailAsync(launch.Number, Failure.System);
            failing.Dispose();
        }
    }

    /// <summary>As the jacket writes it down.</summary>
    private static void Note(ServerBench bench, long atNs, string what, string path)
    {
        string before = Path.Combine(bench.Folder.Root, "before");
        Directory.CreateDirectory(before);
        File.CreateSymbolicLink(Path.Combine(before, $"{atNs}-{what}"), path);
    }

    private static (Task<RestartReport> Report, Task<FakeJacket> Restored) Restart(
        ServerBench bench, FakeProgram program, TaskCompletionSource<string> told, long? at = null,
        Action? rollBack = null, bool isTakeOver = false, bool acceptsLoss = false)
    {
        TaskCompletionSource<FakeJacket> restored = new();
        Task<RestartReport> report = bench.Server.RestartAsync(new RestartRequest
        {
            At = at,
            IsTakeOver = isTakeOver,
            AcceptsLoss = acceptsLoss,
            Notices = new DelegateLogger(line => told.TrySetResult(line)),
            RollBack = rollBack is null
                ? null
                : (_, _) =>
                {
                    rollBack();
                    return Task.CompletedTask;
                },
            Launch = launch =>
            {
                StartAsync(launch).ContinueWith(
                    started => restored.TrySetException(started.Exception!), TaskContinuationOptions.OnlyOnFaulted);
                return new TaskCompletionSource<int>().Task;
            },
        });
        return (report, restored.Task);

        async Task StartAsync(RestartLaunch launch)
        {
            (FakeJacket jacket, Frame answer) = await FakeJacket.ConnectAsync(bench.Folder, program, HelloMode.Restore);
            Assert.Equal(FrameType.Restore, answer.Type);
            Assert.Equal(Environment.ProcessId, bench.Folder.Member); // others find it before it answers anything
            await jacket.RestoredAsync(launch.Number);
            restored.SetResult(jacket);
        }
    }

    private static void Damage(string folder, string name)
    {
        string path = Path.Combine(folder, name);
        byte[] octets = File.ReadAllBytes(path);
        octets[JacketProtocol.PageBytes + 7] ^= 1;
        File.WriteAllBytes(path, octets);
    }
}
