using Ccr.Resources.Files.Redo;

namespace Ccr.Resources.Files.Store;

/// <summary>A part of a file in memory.</summary>
/// <param name="Offset">Where it begins in the file.</param>
/// <param name="Octets">Its content. What lies past the file's end is zero.</param>
/// <param name="Sums">The <see cref="BaseSectors.Sums"/> of what it was read from.</param>
internal sealed record ChangedRange(long Offset, byte[] Octets, byte[] Sums)
{
    internal long End => Offset + Octets.Length;
}

/// <summary>The parts of a file that a transaction holds in memory, in order. They never overlap or move.</summary>
internal sealed class ChangedRanges
{
    private static readonly Comparer<ChangedRange> ByOffset =
        Comparer<ChangedRange>.Create(static (left, right) => left.Offset.CompareTo(right.Offset));

    private readonly List<ChangedRange> _ranges = [];

    internal IReadOnlyList<ChangedRange> All => _ranges;

    /// <summary>The bytes of all ranges.</summary>
    internal int Octets { get; private set; }

    /// <summary>Adds a range in a gap.</summary>
    internal void Add(ChangedRange range)
    {
        if (range.Octets.Length > 0)
        {
            _ranges.Insert(~_ranges.BinarySearch(range, ByOffset), range);
            Octets += range.Octets.Length;
        }
    }

    /// <summary>What no range covers between two offsets.</summary>
    internal List<(long From, long To)> Gaps(long from, long to)
    {
        List<(long From, long To)> gaps = [];
        foreach (ChangedRange range in Between(from, to))
        {
            if (range.Offset > from)
            {
                gaps.Add((from, range.Offset));
            }

            from = range.End;
        }

        if (from < to)
        {
            gaps.Add((from, to));
        }

        return gaps;
    }

    /// <summary>Writes where there is no gap.</summary>
    internal void Write(long offset, ReadOnlySpan<byte> content)
    {
        foreach (ChangedRange range in Between(offset, offset + content.Length))
        {
            long from = Math.Max(offset, range.Offset), to = Math.Min(offset + content.Length, range.End);
            content[(int)(from - offset)..(int)(to - offset)].CopyTo(range.Octets.AsSpan((int)(from - range.Offset)));
        }
    }

    /// <summary>Reads, and leaves the buffer as it is in the gaps.</summary>
    internal void Read(long offset, Span<byte> buffer)
    {
        foreach (ChangedRange range in Between(offset, offset + buffer.Length))
        {
            long from = Math.Max(offset, range.Offset), to = Math.Min(offset + buffer.Length, range.End);
            range.Octets.AsSpan((int)(from - range.Offset), (int)(to - from)).CopyTo(buffer[(int)(from - offset)..]);
        }
    }

    private IEnumerable<ChangedRange> Between(long from, long to)
    {
        int found = _ranges.BinarySearch(new ChangedRange(from, [], []), ByOffset);
        for (int i = found >= 0 ? found : Math.Max(0, ~found - 1); i < _ranges.Count && _ranges[i].Offset < to; i++)
        {
            if (_ranges[i].End > from)
            {
                yield return _ranges[i];
            }
        }
    }
}
