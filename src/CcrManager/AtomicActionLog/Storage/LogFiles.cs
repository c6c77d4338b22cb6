using System.Globalization;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>The names of the files of a log's directory.</summary>
internal sealed class LogFiles(string directory, IDisk? disk = null)
{
    private const string SegmentPrefix = "records.";

    /// <summary>The log's directory, as a full path.</summary>
    internal string Root { get; } = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));

    /// <summary>True for a reader without the log's lock: a manager may write meanwhile.</summary>
    internal bool MayBeInUse { get; init; }

    /// <summary>The disk that holds them.</summary>
    internal IDisk Disk { get; } = disk ?? SystemDisk.Instance;

    internal string Identity => Path.Combine(Root, "identity");

    internal string HighWaterMark => Path.Combine(Root, "witness");

    internal string Starts => Path.Combine(Root, "starts");

    /// <summary>There once it is known that this is an old copy of the log; says how.</summary>
    internal string OldCopy => Path.Combine(Root, "old-copy");

    internal string Lock => Path.Combine(Root, "lock");

    internal string Segment(int number) =>
        Path.Combine(Root, SegmentPrefix + number.ToString("d8", CultureInfo.InvariantCulture));

    /// <summary>The numbers of the segments that are there, lowest first.</summary>
    internal List<int> Segments()
    {
        List<int> numbers = [];
        foreach (string path in Disk.List(Root, SegmentPrefix))
        {
            string digits = Path.GetFileName(path)[SegmentPrefix.Length..];
            if (int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                numbers.Add(number);
            }
        }

        numbers.Sort();
        return numbers;
    }
}
