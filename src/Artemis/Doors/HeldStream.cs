namespace Ccr.Artemis;

/// <summary>How the program's side of a connection has ended.</summary>
internal enum StreamEnd
{
    None,
    Finished,
    Reset,
}

/// <summary>
/// The output-commit state of one connection, without I/O. <see cref="DoorConnection"/> feeds it. Input is kept until a
/// committed checkpoint has read it. The program's output, and its end, are held until a committed checkpoint has
/// written them.
/// </summary>
/// <param name="leadsIn">The outside has called; else the program has.</param>
internal sealed class HeldStream(bool leadsIn)
{
    private const long All = long.MaxValue;

    private readonly StreamBuffer _input = new(); // from the outside
    private readonly StreamBuffer _output = new(); // by the program
    // Of checkpoints that are not committed, where they differ from the one before.
    private readonly List<Mark> _marks = [];
    private Mark _committed = new(0, SocketPhase.Waiting, 0, 0);
    private long _given;
    private bool _isEndGiven;

    // Where the present inner connection began. Who has connected has counted its SYN as written.
    private long _inputBase;
    private long _outputBase = leadsIn ? 0 : -1;

    internal bool LeadsIn => leadsIn;

    internal bool HasOutsideEnded { get; private set; }

    internal StreamEnd Ending { get; private set; }

    internal long TotalInput => _input.End;

    internal int InputBytes => _input.Length;

    internal int OutputBytes => _output.Length;

    /// <summary>For the program.</summary>
    internal ReadOnlySpan<byte> ToProgram => IsClosed ? [] : _input.Between(_given, All);

    internal bool IsEndDueToProgram => HasOutsideEnded && !_isEndGiven && _given == _input.End;

    /// <summary>For the outside.</summary>
    internal ReadOnlySpan<byte> ToOutside => _output.Between(_output.Start, _committed.Written);

    /// <summary>For the outside, behind all bytes.</summary>
    internal StreamEnd EndToOutside => _committed.Written == All && _output.Length == 0 ? Ending : StreamEnd.None;

    /// <summary>That the program has the connection cannot be undone any more.</summary>
    internal bool IsCertain => _committed.Kind != SocketPhase.Waiting;

    /// <summary>That it has closed it cannot either.</summary>
    internal bool IsClosed => _committed.Kind == SocketPhase.Closed;

    /// <summary>Some of the program's output may not be released yet.</summary>
    internal bool Holds => _output.End > _committed.Written;

    /// <summary>The next commit tells the outside something: bytes, also those on their way here, or the end.</summary>
    internal bool HasNews => Holds || Latest.Written > _committed.Written;

    /// <summary>The program has written something, which may still be on its way here.</summary>
    internal bool HasOutput => _output.End > 0 || IsBehind;

    /// <summary>The program has written more before the last checkpoint than has come here.</summary>
    internal bool IsBehind => Ending == StreamEnd.None && _output.End < Latest.Written;

    /// <summary>Something has happened since the last pause that only another checkpoint can release.</summary>
    internal bool NeedsCheckpoint => Latest.Kind switch
    {
        SocketPhase.Closed => false,
        SocketPhase.Shut => _isEndGiven,
        SocketPhase.Waiting when !leadsIn => true,
        _ => _output.End > Latest.Written || Ending != StreamEnd.None,
    };

    /// <summary>A checkpoint has found something new, and is not known to be committed everywhere.</summary>
    internal bool AwaitsCommit => _marks.Count > 0;

    private Mark Latest => _marks.Count > 0 ? _marks[^1] : _committed;

    /// <summary>Bytes from the outside; none: its end.</summary>
    internal void FromOutside(ReadOnlySpan<byte> bytes)
    {
        HasOutsideEnded |= bytes.IsEmpty;
        _input.Append(IsClosed ? [] : bytes);
    }

    internal void SentToProgram(int bytes) => _given += bytes;

    internal void EndSentToProgram() => _isEndGiven = true;

    internal void FromProgram(ReadOnlySpan<byte> bytes) => _output.Append(bytes);

    internal void End(StreamEnd how) => Ending = Ending == StreamEnd.None ? how : Ending;

    internal void SentToOutside(int bytes) => _output.ForgetBefore(_output.Start + bytes);

    /// <summary>The program is paused for a checkpoint, and this is its end of the present inner connection.</summary>
    internal void MarkPause(long number, SocketState end)
    {
        long read = Math.Min(_inputBase + end.Read, _given); // the outside's end is counted as read, too
        Mark mark = end.Kind switch
        {
            SocketPhase.Open => new Mark(number, end.Kind, read, _outputBase + end.Written),
            SocketPhase.Shut => new Mark(number, end.Kind, read, All),
            SocketPhase.Closed => new Mark(number, end.Kind, All, All),
            _ => Latest,
        };
        if (Latest.Kind != SocketPhase.Closed && mark with { Number = Latest.Number } != Latest)
        {
            _marks.Add(mark);
        }
    }

    /// <summary>A checkpoint is committed everywhere: no restart goes back behind it.</summary>
    internal void Commit(long number)
    {
        int count = _marks.FindLastIndex(mark => mark.Number <= number) + 1;
        if (count > 0)
        {
            _committed = _marks[count - 1];
            _marks.RemoveRange(0, count);
            _input.ForgetBefore(_committed.Read);
        }
    }

    /// <summary>Goes back to a checkpoint, once all has been read from the old inner connection.</summary>
    /// <returns>
    /// What the program's end is there: to be called again, to call again itself, or closed. Null: the connection
    /// cannot go on.
    /// </returns>
    internal SocketPhase? Rewind(long number)
    {
        _marks.RemoveAll(mark => mark.Number > number);
        Mark at = Latest;
        bool isWhole = at.Kind switch
        {
            SocketPhase.Waiting => leadsIn,
            SocketPhase.Open => _output.End >= at.Written,
            SocketPhase.Shut => Ending == StreamEnd.Finished,
            _ => Ending != StreamEnd.None,
        };
        if (at.Number > number || !isWhole)
        {
            return null;
        }

        if (at.Written != All)
        {
            _output.TakeBackFrom(at.Written);
            Ending = StreamEnd.None;
        }

        _inputBase = _given = Math.Min(at.Read, _input.End);
        _outputBase = at.Kind == SocketPhase.Waiting ? 0 : _output.End - 1;
        _isEndGiven = false;
        return at.Kind;
    }

    private readonly record struct Mark(long Number, SocketPhase Kind, long Read, long Written);
}
