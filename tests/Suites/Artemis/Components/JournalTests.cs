using Ccr.Artemis.Tests.Support;
using Ccr.Protocol.Names;

namespace Ccr.Artemis.Tests;

public sealed class JournalTests
{
    private static readonly ManagerIdentity Manager = new(NodeName.Parse("tokyo"), new LogIdentity(77), 3);

    /// <summary>
    /// One that was committed in one phase is told to the manager until that forgets it; its pages need not stay so
    /// long.
    /// </summary>
    [Fact]
    public void A_dropped_checkpoint_is_still_owed_to_the_manager_that_may_ask()
    {
        CommittedInOnePhase alone = AllRecords().OfType<CommittedInOnePhase>().First() with { Number = 1 };
        GroupState state = Folded(
            [
                new StoredCheckpoint(1, 0, Figures()), alone, new StoredCheckpoint(2, 1, Figures()),
                new CheckpointCommitted(2), new CheckpointsDropped([1]),
            ]);

        foreach (GroupState one in new[] { state, Folded(state.ToRecords()) })
        {
            Assert.Equal([2], one.Checkpoints.Select(c => c.Number));
            Assert.Equal([1], one.Unresolved.Select(c => c.Number));
            Assert.Equal([2], Retention.Kept(one, keep: 3));
        }

        state.Apply(new OutcomeForgotten(1));
        Assert.Empty(state.Unresolved);
    }

    [Fact]
    public void A_record_that_is_read_after_a_failed_flush_survives_a_reboot()
    {
        MemoryFolder folder = new();
        using (GroupJournal journal = GroupJournal.Open(folder, out _))
        {
            folder.FailsOneFlush = true;
            Assert.Throws<IOException>(() => journal.Append(new CheckpointCommitted(1)));
        }

        using (GroupJournal journal = GroupJournal.Open(folder, out _))
        {
            journal.Append(new CheckpointCommitted(2));
        }

        folder.ComeBack();

        using GroupJournal again = GroupJournal.Open(folder, out IReadOnlyList<JournalRecord> read);
        Assert.Equal([new CheckpointCommitted(1), new CheckpointCommitted(2)], read);
    }

    [Fact]
    public void Every_record_comes_back_as_it_went()
    {
        MemoryFolder folder = new();
        JournalRecord[] records = [.. AllRecords()];
        using (GroupJournal journal = GroupJournal.Open(folder, out IReadOnlyList<JournalRecord> none))
        {
            Assert.Empty(none);
            foreach (JournalRecord record in records)
            {
                journal.Append(record);
            }
        }

        using GroupJournal again = GroupJournal.Open(folder, out IReadOnlyList<JournalRecord> read);
        Assert.Equal(records.Select(JournalCodec.ToBytes), read.Select(JournalCodec.ToBytes));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(11)]
    public void A_full_disk_takes_nothing_of_a_record_and_the_next_ones_when_there_is_room(int room)
    {
        MemoryFolder folder = new();
        using (GroupJournal journal = GroupJournal.Open(folder, out _))
        {
            journal.Append(new ServerStarted(1));
            folder.Room = room;
            Assert.Throws<StoreFullException>(() => journal.Append(new StoredCheckpoint(1, 0, Figures())));

            folder.Room = long.MaxValue;
            journal.Append(new ServerStarted(2));
        }

        using GroupJournal again = GroupJournal.Open(folder, out IReadOnlyList<JournalRecord> read);
        Assert.Equal([new ServerStarted(1), new ServerStarted(2)], read);
    }

    [Fact]
    public void A_torn_end_is_cut_wherever_it_was_torn()
    {
        MemoryFolder whole = new();
        long first;
        using (GroupJournal journal = GroupJournal.Open(whole, out _))
        {
            journal.Append(new ServerStarted(1));
            first = journal.Length;
            journal.Append(new StoredCheckpoint(1, 0, Figures()), new CheckpointCommitted(1));
        }

        byte[] octets = Content(whole);
        for (int length = (int)first; length < octets.Length; length++)
        {
            MemoryFolder torn = new();
            torn.Create(GroupJournal.FileName).WriteAt(0, octets.AsSpan(0, length));
            using GroupJournal journal = GroupJournal.Open(torn, out IReadOnlyList<JournalRecord> read);
            Assert.Equal([new ServerStarted(1)], read);
            Assert.Equal(first, journal.Length);
        }
    }

    [Fact]
    public void Damage_before_the_end_is_refused()
    {
        MemoryFolder folder = new();
        using (GroupJournal journal = GroupJournal.Open(folder, out _))
        {
            journal.Append(new ServerStarted(1));
            journal.Append(new StoredCheckpoint(1, 0, Figures()));
            journal.Append(new CheckpointCommitted(1));
        }

        folder.Damage(GroupJournal.FileName, 30);
        InvalidDataException damage = Assert.Throws<InvalidDataException>(() => GroupJournal.Open(folder, out _));
        Assert.Contains("is damaged at byte", damage.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Fewer_records_fold_into_the_same_state()
    {
        GroupState state = Folded(AllRecords());
        GroupState again = Folded(state.ToRecords());

        Assert.Equal(state.Checkpoints, again.Checkpoints);
        Assert.Equal(
            (state.Incarnation, state.Manager, state.LastNumber, state.RestartedFrom, state.RestartedAfter),
            (again.Incarnation, again.Manager, again.LastNumber, again.RestartedFrom, again.RestartedAfter));
    }

    [Fact]
    public void A_number_survives_its_checkpoint()
    {
        GroupState state = Folded([new StoredCheckpoint(9, 0, Figures()), new CheckpointsDropped([9])]);

        Assert.Equal(9, Folded(state.ToRecords()).LastNumber);
        Assert.Empty(Folded(state.ToRecords()).Checkpoints);
    }

    [Fact]
    public void A_restart_takes_the_highest_after_the_last_restart()
    {
        GroupState state = Folded(
        [
            new StoredCheckpoint(1, 0, Figures()), new CheckpointCommitted(1), new StoredCheckpoint(2, 1, Figures()),
            new CheckpointCommitted(2),
            new StoredCheckpoint(3, 2, Figures()), new CheckpointCommitted(3), new RestartedFrom(2, 3),
        ]);
        Assert.Equal([2], state.Candidates.Select(c => c.Number));

        state.Apply(new StoredCheckpoint(4, 2, Figures()));
        Assert.Equal([2], state.Candidates.Select(c => c.Number));
        state.Apply(new StoredCheckpoint(5, 4, Figures()));
        state.Apply(new CheckpointCommitted(5));
        state.Apply(new CheckpointCommitted(4)); // late: it never supersedes the newer one
        Assert.Equal(5, state.Candidates.Max(c => c.Number));
    }

    private static IEnumerable<JournalRecord> AllRecords()
    {
        Assert.True(AtomicActionId.TryParse("tokyo:3.42", out AtomicActionId? action));
        Assert.True(BranchId.TryParse("tokyo:i1", out BranchId? branch));
        yield return new ServerStarted(4);
        yield return new ManagerSeen(Manager);
        yield return new StoredCheckpoint(1, 0, Figures());
        yield return new CheckpointPrepared(1, action, branch, Manager);
        yield return new CheckpointCommitted(1);
        yield return new StoredCheckpoint(2, 1, Figures());
        yield return new CommittedInOnePhase(2, action, branch, Manager);
        yield return new StoredCheckpoint(3, 2, Figures());
        yield return new CommittedInOnePhase(3, action, branch, Manager);
        yield return new OutcomeForgotten(3);
        yield return new StoredCheckpoint(4, 3, Figures());
        yield return new CheckpointRolledBack(4);
        yield return new RestartedFrom(3, 4);
        yield return new StoredCheckpoint(5, 3, Figures());
        yield return new CheckpointPrepared(5, action, branch, Manager);
        yield return new StoredCheckpoint(6, 5, Figures());
        yield return new CheckpointsDropped([1]);
    }

    private static CheckpointFigures Figures() => new(1, 2, 3, 4, 5, true);

    private static GroupState Folded(IEnumerable<JournalRecord> records)
    {
        GroupState state = new();
        records.ToList().ForEach(state.Apply);
        return state;
    }

    private static byte[] Content(MemoryFolder folder)
    {
        byte[] octets = new byte[folder.LengthOf(GroupJournal.FileName)];
        folder.Open(GroupJournal.FileName).ReadAt(0, octets);
        return octets;
    }
}
