using System.Buffers.Binary;

namespace Ccr.Protocol.Names;

/// <summary>
/// The suffix of an atomic-action or branch identifier: form 1, 1 to 64 octets, or form 2, an integer. A form-1
/// suffix never equals a form-2 suffix (ccr-standard.md 2.3). <c>default</c> is no suffix.
/// </summary>
public readonly struct Suffix : IEquatable<Suffix>
{
    /// <summary>Form 1 of this length is kept as epoch and counter, so our own suffixes need no array.</summary>
    internal const int CounterOctets = sizeof(uint) + sizeof(ulong);

    private readonly byte[]? _octets;
    private readonly long _number;
    private readonly uint _epoch;
    private readonly Shape _shape;

    private Suffix(Shape shape, byte[]? octets = null, long number = 0, uint epoch = 0) =>
        (_shape, _octets, _number, _epoch) = (shape, octets, number, epoch);

    private enum Shape
    {
        None,
        Octets,
        Counter,
        Integer,
    }

    /// <summary>True for form 2.</summary>
    public bool IsInteger => _shape == Shape.Integer;

    /// <summary>True for <c>default</c>.</summary>
    internal bool IsNone => _shape == Shape.None;

    /// <summary>The octets of form 1; empty for form 2.</summary>
    public ReadOnlySpan<byte> Octets => _shape == Shape.Counter ? OctetsIn(new byte[CounterOctets]) : _octets;

    /// <summary>The integer of form 2; 0 for form 1.</summary>
    public long Integer => IsInteger ? _number : 0;

    /// <summary>Form 1.</summary>
    public static Suffix OfOctets(ReadOnlySpan<byte> octets)
    {
        if (octets.Length is 0 or > Limits.SuffixOctetsMax)
        {
            throw new ArgumentException($"A suffix has 1 to {Limits.SuffixOctetsMax} octets, not {octets.Length}.");
        }

        return octets.Length == CounterOctets
            ? OfCounter(BinaryPrimitives.ReadUInt32BigEndian(octets), BinaryPrimitives.ReadUInt64BigEndian(octets[4..]))
            : new Suffix(Shape.Octets, octets.ToArray());
    }

    /// <summary>Form 2.</summary>
    public static Suffix OfInteger(long value) => new(Shape.Integer, number: value);

    /// <summary>
    /// The suffix of an action or a branch that we number: epoch (4 octets) and counter (8 octets), big-endian.
    /// </summary>
    internal static Suffix OfCounter(uint epoch, ulong counter) =>
        new(Shape.Counter, number: unchecked((long)counter), epoch: epoch);

    /// <summary>Reads epoch and counter back from a suffix that <see cref="OfCounter"/> shaped.</summary>
    internal bool TryGetCounter(out uint epoch, out ulong counter)
    {
        (epoch, counter) = (_epoch, _shape == Shape.Counter ? unchecked((ulong)_number) : 0);
        return _shape == Shape.Counter;
    }

    /// <summary>The hash that chooses the lane of an atomic action (asn1/CCR-Link.asn1).</summary>
    internal uint StableHash()
    {
        if (!IsInteger)
        {
            return Names.StableHash.Of(OctetsIn(stackalloc byte[CounterOctets]));
        }

        Span<byte> octets = stackalloc byte[8];
        BinaryPrimitives.WriteInt64BigEndian(octets, _number);
        return Names.StableHash.Of(octets);
    }

    /// <inheritdoc/>
    public bool Equals(Suffix other) => _shape == other._shape && _number == other._number && _epoch == other._epoch
        && _octets.AsSpan().SequenceEqual(other._octets);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Suffix other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((int)StableHash());

    /// <summary>"EPOCH.COUNTER" for our own shape, "iN" for an integer, "x" and hexadecimal otherwise.</summary>
    public override string ToString() => IsInteger ? $"i{_number}"
        : TryGetCounter(out uint epoch, out ulong counter) ? $"{epoch}.{counter}"
        : "x" + Convert.ToHexStringLower(Octets);

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out Suffix suffix)
    {
        suffix = default;
        if (text.Length > 1 && text[0] == 'i' && long.TryParse(text[1..], out long integer))
        {
            suffix = OfInteger(integer);
            return true;
        }

        if (text.Length > 1 && text[0] == 'x')
        {
            return TryParseHex(text[1..], out suffix);
        }

        int dot = text.IndexOf('.');
        if (dot <= 0 || !uint.TryParse(text[..dot], out uint epoch) || !ulong.TryParse(text[(dot + 1)..], out ulong n))
        {
            return false;
        }

        suffix = OfCounter(epoch, n);
        return true;
    }

    /// <summary>True when both are the same.</summary>
    public static bool operator ==(Suffix left, Suffix right) => left.Equals(right);

    /// <summary>True when they differ.</summary>
    public static bool operator !=(Suffix left, Suffix right) => !left.Equals(right);

    /// <summary>As <see cref="Octets"/>, with room for <see cref="CounterOctets"/> in place of a new array.</summary>
    internal ReadOnlySpan<byte> OctetsIn(Span<byte> room)
    {
        if (_shape != Shape.Counter)
        {
            return _octets;
        }

        BinaryPrimitives.WriteUInt32BigEndian(room, _epoch);
        BinaryPrimitives.WriteInt64BigEndian(room[4..], _number);
        return room[..CounterOctets];
    }

    private static bool TryParseHex(ReadOnlySpan<char> hex, out Suffix suffix)
    {
        suffix = default;
        Span<byte> octets = stackalloc byte[Limits.SuffixOctetsMax];
        bool whole = hex.Length % 2 == 0 && hex.Length / 2 <= octets.Length
            && Convert.FromHexString(hex, octets, out _, out int written) == System.Buffers.OperationStatus.Done
            && written > 0;
        if (whole)
        {
            suffix = OfOctets(octets[..(hex.Length / 2)]);
        }

        return whole;
    }
}
