namespace Ccr.Artemis.Tests;

/// <summary>One connection through a door, against a played program with its kernel and checkpoints.</summary>
public sealed class HeldStreamTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(true)]
    [InlineData(false)]
    public void Whatever_is_cut_committed_and_killed_the_outside_sees_one_run_of_the_program(bool leadsIn)
    {
        int seeds = Evidence.Soak.IsOn ? 2_000 : 300;
        int restarts = 0;
        for (int seed = 0; seed < seeds; seed++)
        {
            Play play = new(leadsIn, new Random(seed));
            play.Run();
            restarts += play.Restarts;
        }

        Assert.True(restarts > seeds * 5 / 2, $"only {restarts} restarts");
    }

    [Fact]
    public void The_end_of_a_killed_program_does_not_leave()
    {
        HeldStream stream = new(leadsIn: true);
        stream.FromProgram("ab"u8);
        stream.MarkPause(1, new SocketState(SocketPhase.Open, 0, 2));
        stream.FromProgram("c"u8);
        stream.End(StreamEnd.Finished);
        stream.Commit(1);

        Assert.Equal("ab"u8, stream.ToOutside);
        stream.SentToOutside(2);
        Assert.Equal(StreamEnd.None, stream.EndToOutside);
        Assert.Equal(SocketPhase.Open, stream.Rewind(1));
        Assert.Equal((0, StreamEnd.None), (stream.OutputBytes, stream.Ending));
    }

    [Theory]
    [InlineData((int)SocketPhase.Open, 0, false)]
    [InlineData((int)SocketPhase.Open, 2, true)]
    [InlineData((int)SocketPhase.Shut, 0, true)]
    [InlineData((int)SocketPhase.Closed, 0, true)]
    public void An_end_and_bytes_on_their_way_are_news_for_the_outside(int phase, int written, bool hasNews)
    {
        HeldStream stream = new(leadsIn: true);
        stream.FromOutside("a"u8);
        stream.SentToProgram(1);

        stream.MarkPause(1, new SocketState((SocketPhase)phase, 1, written));

        Assert.Equal(hasNews, stream.HasNews);
    }

    [Fact]
    public void A_connection_cannot_follow_behind_what_has_left_nor_where_octets_were_lost()
    {
        HeldStream stream = new(leadsIn: true);
        stream.FromProgram("ab"u8);
        stream.MarkPause(5, new SocketState(SocketPhase.Open, 0, 2));
        stream.Commit(5);
        stream.MarkPause(6, new SocketState(SocketPhase.Open, 0, 9));

        Assert.True(stream.IsBehind);
        Assert.Null(stream.Rewind(6));
        Assert.Null(stream.Rewind(4));
    }

    /// <summary>The program answers each octet with one that no other run repeats.</summary>
    private sealed class Play(bool leadsIn, Random random)
    {
        private readonly HeldStream _stream = new(leadsIn);
        private readonly List<byte> _sent = [];
        private readonly List<byte> _seen = [];
        private readonly Queue<byte> _toProgram = [];
        private readonly Queue<byte> _toDoor = [];
        private List<byte> _read = [];
        private List<byte> _written = [];
        private (long Number, byte[] Read, byte[] Written) _taken = (0, [], []);
        private (long Number, byte[] Read, byte[] Written) _committed = (0, [], []);
        private (long Read, long Written) _counted = (0, leadsIn ? 0 : 1);
        private long _number;

        internal int Restarts { get; private set; }

        internal void Run()
        {
            Action[] steps = [Send, Give, Work, Hear, Cut, CommitHere, CommitEverywhere, Pass];
            for (int i = 0; i < 300; i++)
            {
                (random.Next(40) == 0 && _committed.Number > 0 ? Restart : steps[random.Next(steps.Length)])();
                Assert.Equal(_committed.Written.Take(_seen.Count), _seen);
                Assert.Equal(_sent.Take(_read.Count), _read);
            }

            while (_seen.Count < _sent.Count)
            {
                Array.ForEach(steps[1..], step => step());
            }

            Assert.Equal(_written, _seen);
            Assert.Equal((0, 0, false), (_stream.InputBytes, _stream.OutputBytes, _stream.NeedsCheckpoint));
        }

        private void Send()
        {
            byte[] octets = new byte[random.Next(1, 5)];
            random.NextBytes(octets);
            _sent.AddRange(octets);
            _stream.FromOutside(octets);
        }

        private void Give()
        {
            byte[] some = _stream.ToProgram[..random.Next(_stream.ToProgram.Length + 1)].ToArray();
            Array.ForEach(some, _toProgram.Enqueue);
            _stream.SentToProgram(some.Length);
        }

        private void Work()
        {
            for (int left = random.Next(_toProgram.Count + 1); left > 0; left--)
            {
                _read.Add(_toProgram.Dequeue());
                _written.Add((byte)random.Next(256));
                _toDoor.Enqueue(_written[^1]);
                _counted = (_counted.Read + 1, _counted.Written + 1);
            }
        }

        private void Hear() =>
            _stream.FromProgram(
                [.. Enumerable.Range(0, random.Next(_toDoor.Count + 1)).Select(_ => _toDoor.Dequeue())]);

        private void Cut()
        {
            _stream.MarkPause(++_number, new SocketState(SocketPhase.Open, _counted.Read, _counted.Written));
            _taken = (_number, [.. _read], [.. _written]);
        }

        private void CommitHere() => _committed = _taken;

        private void CommitEverywhere() => _stream.Commit(_committed.Number);

        private void Pass()
        {
            int count = random.Next(_stream.ToOutside.Length + 1);
            _seen.AddRange(_stream.ToOutside[..count]);
            _stream.SentToOutside(count);
        }

        private void Restart()
        {
            _stream.FromProgram([.. _toDoor]);
            _stream.End(StreamEnd.Finished);
            _toDoor.Clear();
            _toProgram.Clear();
            Assert.Equal(SocketPhase.Open, _stream.Rewind(_committed.Number));
            (_read, _written, _taken, _counted) = ([.. _committed.Read], [.. _committed.Written], _committed, (0, 1));
            Restarts++;
        }
    }
}
