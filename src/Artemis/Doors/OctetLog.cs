namespace Ccr.Artemis;

/// <summary>The part of a stream that is still needed. Places are counted from the stream's beginning.</summary>
internal sealed class OctetLog
{
    private byte[] _octets = [];
    private int _first; // where Start lies

    internal long Start { get; private set; }

    internal long End { get; private set; }

    internal int Length => (int)(End - Start);

    /// <summary>What there is of the stream between two places.</summary>
    internal ReadOnlySpan<byte> Between(long from, long until) =>
        from < Math.Min(until, End)
            ? _octets.AsSpan(_first + (int)(from - Start), (int)(Math.Min(until, End) - from))
            : [];

    internal void Append(ReadOnlySpan<byte> more)
    {
        if (_first + Length + more.Length > _octets.Length)
        {
            // Half of it is free afterwards, so that no octet is moved more than a few times.
            int needed = Length + more.Length;
            byte[] room = needed * 2 > _octets.Length ? new byte[needed * 2] : _octets;
            Between(Start, End).CopyTo(room);
            (_octets, _first) = (room, 0);
        }

        more.CopyTo(_octets.AsSpan(_first + Length));
        End += more.Length;
    }

    /// <summary>What lies before a place is not needed any more.</summary>
    internal void ForgetBefore(long place)
    {
        place = Math.Clamp(place, Start, End);
        _first += (int)(place - Start);
        Start = place;
        if (Length == 0)
        {
            (_octets, _first) = ([], 0);
        }
    }

    /// <summary>What lies from a place on has never been.</summary>
    internal void TakeBackFrom(long place) => End = Math.Clamp(place, Start, End);
}
