using System.Globalization;

namespace Ccr.Artemis;

/// <summary>
/// The directory in which the jacket records the previous state of files before the program changes them. A restart
/// reads it, and the server trims it after each checkpoint. Times are the program's CLOCK_MONOTONIC, which a restart
/// sets back.
/// </summary>
internal sealed class UndoLog(string folder)
{
    private const string LostFile = "lost";
    private const string LeftFile = "left";

    /// <summary>The path of the <see cref="IdentityTable"/>, which ends with the run as the records do.</summary>
    internal string Identities => Path.Combine(folder, IdentityTable.FileName);

    /// <summary>Whether the jacket has written records from the program's start, as it does with a backup.</summary>
    internal bool IsComplete => File.Exists(Path.Combine(folder, "complete"));

    /// <summary>Makes the jacket write records from a restart on, also on a machine that has none yet.</summary>
    internal void Create()
    {
        string lost = Path.Combine(folder, LostFile);
        if (!File.Exists(lost))
        {
            NamedFiles.MakeFolders(folder);
            File.WriteAllBytes(lost, []);
            File.SetLastWriteTimeUtc(lost, DateTime.UnixEpoch);
        }
    }

    /// <summary>All that was kept after a time, the latest first.</summary>
    internal IReadOnlyList<UndoRecord> Since(long atNs) =>
        [.. Entries().Where(path => TimeOf(path) > atNs).Select(UndoRecord.Read).OfType<UndoRecord>()
            .OrderByDescending(note => note.AtNs)];

    /// <summary>Where what was kept after a time is, by which file it is.</summary>
    internal Dictionary<FileId, string> KeptSince(long atNs)
    {
        Dictionary<FileId, string> kept = [];
        foreach (string path in Entries().Where(path => IsKept(path) && TimeOf(path) > atNs))
        {
            kept[FileState.Under(path)!.Value.Id] = path;
        }

        return kept;
    }

    /// <summary>True when something that was changed after a time could not be kept.</summary>
    internal bool HasLostSince(long atNs)
    {
        FileInfo lost = new(Path.Combine(folder, LostFile));
        return lost.Exists && (lost.LastWriteTimeUtc - DateTime.UnixEpoch).Ticks * 100 > atNs;
    }

    /// <summary>
    /// A restart leaves later checkpoints behind. What files were at one of these is not known any more: it is noted
    /// from which checkpoint on.
    /// </summary>
    internal void LeaveBehind(long number, long last, long atNs)
    {
        DurableFile.CreateDirectory(folder);
        DurableFile.Replace(Path.Combine(folder, $"{LeftFile}-{number}-{last}-{atNs}"), []);
    }

    /// <summary>
    /// Where a checkpoint was left behind: the last one before it of which it is known what files were, and its time.
    /// </summary>
    internal (long Number, long AtNs)? BranchOf(long number) =>
        LeftBehind().Where(left => left.Number < number && number <= left.Last)
            .OrderByDescending(left => left.Number).Select(left => ((long, long)?)(left.Number, left.AtNs))
            .FirstOrDefault();

    /// <summary>Forgets what was kept after a time: it is put back.</summary>
    internal void ForgetSince(long atNs)
    {
        Remove(time => time > atNs);
        if (HasLostSince(atNs))
        {
            File.SetLastWriteTimeUtc(Path.Combine(folder, LostFile), DateTime.UnixEpoch.AddTicks(atNs / 100));
        }

        if (Directory.Exists(folder))
        {
            Folder.Force(folder); // a record that came back would be applied to a later state
        }
    }

    /// <summary>Forgets what no checkpoint needs that is still there.</summary>
    /// <param name="atNs">The earliest time of one.</param>
    /// <param name="number">The lowest number of one.</param>
    internal void ForgetUntil(long atNs, long number)
    {
        Remove(time => time <= atNs);
        foreach (string copy in Entries().Where(IsUnusedCopy).ToArray())
        {
            File.Delete(copy);
        }

        foreach ((string path, _, long last, _) in LeftBehind().Where(left => left.Last < number))
        {
            File.Delete(path);
        }
    }

    /// <summary>
    /// Forgets copies that no restart needs: where a file was copied twice between two checkpoints that the program can
    /// be brought back to, the first copy is what it held at the earlier one.
    /// </summary>
    /// <param name="timesNs">Of these checkpoints.</param>
    /// <param name="isAnotherBegun">Whether one is being taken that is not among them: it needs a copy too.</param>
    internal void ForgetRepeated(IReadOnlyCollection<long> timesNs, Func<bool> isAnotherBegun)
    {
        IReadOnlyList<UndoRecord> notes = Since(0);
        if (isAnotherBegun())
        {
            return;
        }

        Dictionary<FileId, (UndoKind Kind, int After)> last = [];
        foreach (UndoRecord note in notes.Reverse().Where(one => one.Kind != UndoKind.Metadata))
        {
            int after = timesNs.Count(time => time < note.AtNs);
            bool isRepeated = note.Kind == UndoKind.Content
                && last.GetValueOrDefault(note.Id) is { Kind: UndoKind.Content } before && before.After == after;
            last[note.Id] = (note.Kind, after);
            if (isRepeated)
            {
                File.Delete(note.Link);
                File.Delete(note.Kept);
            }
        }
    }

    /// <summary>Forgets everything: there is no checkpoint.</summary>
    internal void Clear()
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
            Folder.Force(Path.GetDirectoryName(folder)!);
        }
    }

    private IEnumerable<string> Entries() =>
        Directory.Exists(folder) ? NamedFiles.Inside(folder).Select(name => Path.Combine(folder, name)) : [];

    /// <summary>The note goes first: something kept without one harms nobody.</summary>
    private void Remove(Func<long, bool> isMeant)
    {
        foreach (string path in Entries().OrderBy(IsKept).ToArray())
        {
            if (TimeOf(path) is { } time && isMeant(time))
            {
                File.Delete(path);
            }
        }
    }

    /// <summary>The name by which the jacket finds the last copy of a large file (before/copies.c).</summary>
    private static bool IsUnusedCopy(string path) =>
        Path.GetFileName(path).StartsWith("copy-", StringComparison.Ordinal) && FileState.Under(path)?.Links == 1;

    private static bool IsKept(string path) => path.EndsWith(UndoRecord.KeptEnding, StringComparison.Ordinal);

    /// <summary>Null: it is neither a note nor something kept.</summary>
    private static long? TimeOf(string path) =>
        long.TryParse(
            Path.GetFileName(path).Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out long time)
            ? time
            : null;

    private IEnumerable<(string Path, long Number, long Last, long AtNs)> LeftBehind() =>
        from path in Entries()
        let words = Path.GetFileName(path).Split('-')
        where words.Length == 4 && words[0] == LeftFile && !Path.HasExtension(path)
        select (path, Number(words[1]), Number(words[2]), Number(words[3]));

    private static long Number(string message) => long.Parse(message, CultureInfo.InvariantCulture);
}
