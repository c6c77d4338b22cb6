using Ccr.Artemis.Tests.Support;

namespace Ccr.Artemis.Tests;

/// <summary>Direct commits on a disk that loses what was not flushed.</summary>
public sealed class CommitLogTests
{
    private const int HalfBytes = 256 << 10;

    [Fact]
    public void A_small_checkpoint_needs_one_write_and_one_flush()
    {
        using StoreBench bench = Agreed(1);
        long before = bench.Steps.Done;

        long number = Commit(bench);

        Assert.Equal(2, bench.Steps.Done - before);
        bench.ComeBack();
        Assert.Equal(number, Newest(bench));
        bench.AllHold();
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_power_failure_at_any_step_loses_no_commit(bool compacts)
    {
        for (int step = 1; ; step++)
        {
            using StoreBench bench = Agreed(step % 4);
            bench.Steps.CrashAt = bench.Steps.Done + step;
            Exception? crash = Record.Exception(() => Work(bench, compacts));
            if (!bench.Steps.Crashed)
            {
                Assert.Null(crash);
                return;
            }

            bench.ComeBack();
            Assert.True(Newest(bench) >= bench.Committed.Max(), $"A commit was lost at step {step}.");
            bench.Holds(Newest(bench));
        }
    }

    [Fact]
    public void An_entry_that_is_read_after_a_failed_flush_survives_a_reboot()
    {
        using StoreBench bench = Agreed(1);
        bench.Folder.FailsOneFlush = true;
        Assert.Throws<IOException>(() => Commit(bench));
        using (CommitLogReader log = bench.Store.Read(state => CommitLogReader.Open(bench.Folder, state, true))!)
        {
            log.Flush();
        }

        bench.ComeBack();

        Assert.Equal(bench.Memories.Keys.Max(), Newest(bench));
    }

    [Fact]
    public void A_power_failure_during_recovery_loses_no_commit_and_no_reserved_number()
    {
        for (int step = 1; ; step++)
        {
            using StoreBench bench = Agreed(step);
            bench.Store.ReserveNumbers(100);
            Commit(bench);
            long number = Commit(bench);
            bench.Steps.CrashAt = bench.Steps.Done + step;
            bool hasRecovered = Record.Exception(bench.Reopen) is null;

            bench.ComeBack();

            Assert.Equal((number, 101), (Newest(bench), bench.Store.NextNumber()));
            bench.AllHold();
            if (hasRecovered)
            {
                return;
            }
        }
    }

    [Theory]
    [InlineData(30)]
    [InlineData(CommitLogEntry.HeaderBytes + 5_000)]
    public void A_torn_last_entry_is_left_out(int offset)
    {
        using StoreBench bench = Agreed(1);
        long number = Commit(bench);
        Commit(bench);
        long second = CommitLogEntry.LengthFor(bench.Store.Segments.Of(number)!.Length);
        bench.Folder.Damage(CommitLog.FileName, second + offset);

        bench.Reopen();

        Assert.Equal(number, Newest(bench));
        bench.AllHold();
    }

    [Theory]
    [InlineData(30)]
    [InlineData(CommitLogEntry.HeaderBytes + 5_000)]
    public void Damage_to_an_earlier_entry_is_an_error_and_no_rollback(int offset)
    {
        using StoreBench bench = Agreed(1);
        Commit(bench);
        long number = Commit(bench);
        bench.Folder.Damage(CommitLog.FileName, offset);

        bench.Reopen();

        Assert.Equal(number, Newest(bench));
        Assert.Throws<InvalidDataException>(() => bench.Store.Segments.ImageOf(number));
    }

    [Fact]
    public void A_store_that_was_closed_needs_neither_the_log_nor_a_new_kind_of_record()
    {
        using StoreBench bench = Agreed(1);
        long number = Commit(bench);
        Assert.Contains(GroupJournal.Peek(bench.Folder), record => record is DirectCommitsAgreed);

        bench.Store.Dispose();

        Assert.DoesNotContain(GroupJournal.Peek(bench.Folder), record => record is DirectCommitsAgreed);
        bench.Folder.Remove(CommitLog.FileName);
        bench.Reopen();
        Assert.Equal(number, Newest(bench));
        bench.AllHold();
    }

    [Fact]
    public void A_group_with_little_space_does_not_agree()
    {
        using StoreBench bench = new(1, new GroupSettings { SpaceLimitOctets = 64 << 20 });

        bench.Store.MaintainLog();

        Assert.False(bench.Store.TryAgreeToDirectCommits());
        Assert.DoesNotContain(CommitLog.FileName, bench.Folder.List());
    }

    private static StoreBench Agreed(int seed)
    {
        StoreBench bench = new(seed);
        bench.Program.Run(10);
        bench.Take(commit: true);
        bench.Store.HalfBytes = HalfBytes;
        bench.Store.MaintainLog();
        Assert.True(bench.Store.TryAgreeToDirectCommits());
        bench.Store.BuffersSegments = true;
        return bench;
    }

    /// <summary>Fills both halves and reuses them, with failed attempts and transactions in between.</summary>
    private static void Work(StoreBench bench, bool compacts)
    {
        DirectCommitsAgreed first = bench.Store.Read(state => state.Agreement!);
        for (int turn = 1; bench.Store.Read(state => state.Agreement!.Second) == first.Second; turn++)
        {
            Commit(bench);
            if (turn % 7 == 0)
            {
                bench.Program.Run(3);
                _ = turn % 2 == 0 ? bench.Take(commit: turn % 4 == 0) : bench.Capture().Number;
            }

            if (compacts)
            {
                bench.Store.Compact();
            }

            if (compacts || turn > 25) // by then the log is full
            {
                bench.Store.MaintainLog();
            }
        }

        bench.Store.EndDirectCommits();
    }

    private static long Commit(StoreBench bench)
    {
        bench.Program.Run(5);
        StoredCheckpoint taken = bench.Capture();
        bench.Store.CommitDirectly(taken);
        bench.Committed.Add(taken.Number);
        return taken.Number;
    }

    private static long Newest(StoreBench bench) => bench.Store.Read(state => state.Candidates.Last().Number);
}
