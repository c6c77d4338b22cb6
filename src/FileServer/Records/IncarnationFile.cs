using System.Text;

namespace Ccr.Resources.Files.Records;

/// <summary>The file <c>incarnation</c> of the state directory.</summary>
/// <param name="Number">Which start of the Server this is (SEM-7).</param>
/// <param name="Root">The served directory at that start.</param>
/// <param name="State">The state directory at that start. Null where an older version did not write it.</param>
/// <param name="NeedsJournal">
/// False after a stop that has left nothing to recover. While it is true, the number has a suffix. Earlier releases
/// cannot read that, and refuse to start. They would misread its branches.
/// </param>
internal sealed record IncarnationFile(long Number, string Root, string? State, bool NeedsJournal)
{
    private const string FileName = "incarnation", JournalSuffix = " journal 2", FormerSuffix = " journal 1";

    /// <summary>True if a release up to 0.7.0 has written it, or may have.</summary>
    internal bool IsOfFormerRelease { get; private init; }

    /// <summary>Null for a new state directory.</summary>
    /// <exception cref="IOException">The file is damaged, or of a newer version.</exception>
    internal static IncarnationFile? Read(StateFolder state, string path)
    {
        string[] lines = Encoding.UTF8.GetString(state.ReadSmall(FileName) ?? []).Split('\n');
        if (lines is [""])
        {
            return null;
        }

        bool needsJournal = lines[0].EndsWith(JournalSuffix, StringComparison.Ordinal)
            || lines[0].EndsWith(FormerSuffix, StringComparison.Ordinal);
        string number = needsJournal ? lines[0][..^JournalSuffix.Length] : lines[0];
        return lines.Length >= 2 && long.TryParse(number, out long last) && last >= 1
            ? new IncarnationFile(last, lines[1], lines.Length > 3 ? lines[2] : null, needsJournal)
            {
                IsOfFormerRelease = !lines[0].EndsWith(JournalSuffix, StringComparison.Ordinal),
            }
            : throw new IOException(
                $"'{path}/{FileName}' does not hold the Server's incarnation. If a newer version has written it, start "
                + "that version. Otherwise restore the state directory, or, if nothing is prepared, empty it.");
    }

    internal void Write(StateFolder state) => state.WriteSmall(
        FileName, Encoding.UTF8.GetBytes($"{Number}{(NeedsJournal ? JournalSuffix : "")}\n{Root}\n{State}\n"));
}
