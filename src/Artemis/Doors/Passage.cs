namespace Ccr.Artemis;

/// <summary>How the program's side of a connection has ended.</summary>
internal enum Ending
{
    None,
    Finished,
    Reset,
}

/// <summary>
/// One connection through a door, without its sockets. The outside's octets are kept until a committed checkpoint has
/// read them; the program's, and its end, are kept until a committed checkpoint has written them.
/// </summary>
/// <param name="leadsIn">The outside has called; else the program has.</param>
internal sealed class Passage(bool leadsIn)
{
    private const long All = long.MaxValue;

    private readonly OctetLog _heard = new(); // from the outside
    private readonly OctetLog _said = new(); // by the program
    private readonly List<Mark> _marks = []; // of cuts that are not committed, where they differ from the one before
    private Mark _committed = new(0, EndKind.Waiting, 0, 0);
    private long _given;
    private bool _isEndGiven;

    // Where the present inner connection began. Who has connected has counted its SYN as written.
    private long _heardBase;
    private long _saidBase = leadsIn ? 0 : -1;

    internal bool LeadsIn => leadsIn;

    internal bool HasOutsideEnded { get; private set; }

    internal Ending Ending { get; private set; }

    internal long HeardInAll => _heard.End;

    internal int OctetsHeard => _heard.Length;

    internal int OctetsSaid => _said.Length;

    /// <summary>For the program.</summary>
    internal ReadOnlySpan<byte> ToGive => IsClosed ? [] : _heard.Between(_given, All);

    internal bool IsEndToGive => HasOutsideEnded && !_isEndGiven && _given == _heard.End;

    /// <summary>For the outside.</summary>
    internal ReadOnlySpan<byte> ToPass => _said.Between(_said.Start, _committed.Written);

    /// <summary>For the outside, behind all octets.</summary>
    internal Ending EndToPass => _committed.Written == All && _said.Length == 0 ? Ending : Ending.None;

    /// <summary>That the program has the connection cannot be undone any more.</summary>
    internal bool IsCertain => _committed.Kind != EndKind.Waiting;

    /// <summary>That it has closed it cannot either.</summary>
    internal bool IsClosed => _committed.Kind == EndKind.Closed;

    /// <summary>Some of what the program has said may not leave yet.</summary>
    internal bool Holds => _said.End > _committed.Written;

    /// <summary>The program has written more before the last cut than has come here.</summary>
    internal bool IsBehind => Ending == Ending.None && _said.End < Latest.Written;

    /// <summary>Something has happened since the last cut that only another one brings to an end.</summary>
    internal bool NeedsCut => Latest.Kind switch
    {
        EndKind.Closed => false,
        EndKind.Shut => _isEndGiven,
        EndKind.Waiting when !leadsIn => true,
        _ => _said.End > Latest.Written || Ending != Ending.None,
    };

    /// <summary>A cut has found something new, and is not known to be committed everywhere.</summary>
    internal bool AwaitsCommit => _marks.Count > 0;

    private Mark Latest => _marks.Count > 0 ? _marks[^1] : _committed;

    /// <summary>Octets from the outside; none: its end.</summary>
    internal void Hear(ReadOnlySpan<byte> octets)
    {
        HasOutsideEnded |= octets.IsEmpty;
        _heard.Append(IsClosed ? [] : octets);
    }

    internal void Given(int octets) => _given += octets;

    internal void EndGiven() => _isEndGiven = true;

    internal void Say(ReadOnlySpan<byte> octets) => _said.Append(octets);

    internal void End(Ending how) => Ending = Ending == Ending.None ? how : Ending;

    internal void Passed(int octets) => _said.ForgetBefore(_said.Start + octets);

    /// <summary>The program stands for a cut, and this is its end of the present inner connection.</summary>
    internal void Stands(long number, EndState end)
    {
        long read = Math.Min(_heardBase + end.Read, _given); // the outside's end is counted as read, too
        Mark mark = end.Kind switch
        {
            EndKind.Open => new Mark(number, end.Kind, read, _saidBase + end.Written),
            EndKind.Shut => new Mark(number, end.Kind, read, All),
            EndKind.Closed => new Mark(number, end.Kind, All, All),
            _ => Latest,
        };
        if (Latest.Kind != EndKind.Closed && mark with { Number = Latest.Number } != Latest)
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
            _heard.ForgetBefore(_committed.Read);
        }
    }

    /// <summary>Goes back to a checkpoint, once all has been read from the old inner connection.</summary>
    /// <returns>
    /// What the program's end is there: to be called again, to call again itself, or closed. Null: the connection
    /// cannot go on.
    /// </returns>
    internal EndKind? GoBack(long number)
    {
        _marks.RemoveAll(mark => mark.Number > number);
        Mark at = Latest;
        bool isWhole = at.Kind switch
        {
            EndKind.Waiting => leadsIn,
            EndKind.Open => _said.End >= at.Written,
            EndKind.Shut => Ending == Ending.Finished,
            _ => Ending != Ending.None,
        };
        if (at.Number > number || !isWhole)
        {
            return null;
        }

        if (at.Written != All)
        {
            _said.TakeBackFrom(at.Written);
            Ending = Ending.None;
        }

        _heardBase = _given = Math.Min(at.Read, _heard.End);
        _saidBase = at.Kind == EndKind.Waiting ? 0 : _said.End - 1;
        _isEndGiven = false;
        return at.Kind;
    }

    private readonly record struct Mark(long Number, EndKind Kind, long Read, long Written);
}
