using Ccr.Artemis.Checkpoints.Status;

namespace Ccr.Artemis;

/// <summary>Finds what the program writes and no checkpoint covers, for the group's status.</summary>
internal sealed class UncoveredWrites
{
    private readonly UncoveredPaths _uncovered;

    /// <inheritdoc cref="OutsideConnections(GroupFolder, GroupSettings, bool)"/>
    internal UncoveredWrites(GroupFolder folder, GroupSettings settings, bool mayHaveClient = false)
    {
        _uncovered = new UncoveredPaths(folder, settings);
        if (settings.Backup is not null && OutsideList.Of(folder) is { } list)
        {
            AddFiles(list, folder);
        }

        if (settings.Backup is not null && !folder.UndoLog.IsComplete
            && OldJacketCheck.DatabasesAtRisk(folder) is [_, ..] databases)
        {
            AgainstMove.Add(new(
                StatusProblem.UncoveredFiles,
                "An earlier release started the program, so SQLite could lose writes to "
                + $"{UncoveredPaths.Quoted(databases)} after a move. End it with "
                + $"'ccrctl artemis stop {folder.InShell} --terminate', and start it again."));
            Problems.AddRange(AgainstMove);
        }

        OutsideConnections connections = new(folder, settings, mayHaveClient);
        Problems.AddRange(connections.Problem is { } problem ? [problem] : []);
        Notes.AddRange(connections.Note is { } note ? [note] : []);
        Problems.AddRange(InlineCalls(folder, _uncovered));
    }

    internal List<StatusProblem> Problems { get; } = [];

    /// <summary>The problems with which a move would damage files, and not only leave them behind.</summary>
    internal List<StatusProblem> AgainstMove { get; } = [];

    internal List<string> Notes { get; } = [];

    /// <summary>What a move to the backup would leave behind, by the server's last report and since then.</summary>
    internal static string[] LossesOfMove(GroupFolder folder) =>
        [.. Update(Reported(folder), folder).Problems
            .Where(one => one.Kind is StatusProblem.UnrecordedWrites or StatusProblem.UncoveredFiles
                or StatusProblem.LostInput)
            .Select(one => one.Text)];

    /// <summary>The changed files that are not in the checkpoints.</summary>
    internal static StatusProblem[] Unreplicated(OutsideList list, UncoveredPaths uncovered) =>
        list.Paths.Where(one => one.Value.State == OutsideState.Skipped).Select(one => one.Key)
            .Concat(list.Overflow).Where(uncovered.Contains).ToArray() is not [_, ..] missed ? [] :
        [
            new(
                StatusProblem.UncoveredFiles,
                $"A failover would lose the program's changes to {UncoveredPaths.Quoted(missed)}. Outside --files, "
                + $"at most {OutsideCapture.PathsMax} readable files with {OutsideCapture.BytesMax >> 20} MiB in all "
                + "are replicated. Add the directory to --files, or to --ignore if it may be lost."),
        ];

    /// <summary>The changes after a time that the undo log lacks.</summary>
    internal static StatusProblem[] Unrecorded(GroupFolder folder, UncoveredPaths uncovered, long sinceNs) =>
        !folder.UndoLog.HasLostSince(sinceNs) || uncovered.IsIgnored("/") ? [] :
        [
            new(
                StatusProblem.UnrecordedWrites,
                "Some file changes could not be recorded (full disk, no read permission, or a child without the "
                + "jacket). They are restored only below --files. Remove the cause, and start the program from the "
                + "beginning. If everything outside --files may be lost, add --ignore / instead."
                + (folder.Records("program-").Select(one => one.Name).ToArray() is [_, ..] programs
                    ? $" The jacket was missing in {UncoveredPaths.Quoted(programs)}."
                    : "")),
        ];

    /// <summary>Code in an ignored directory may write elsewhere, so --ignore must name the file itself.</summary>
    internal static StatusProblem[] InlineCalls(GroupFolder folder, UncoveredPaths uncovered) =>
        folder.Records("code-").Select(one => one.Name).Where(one => !uncovered.IsNamed(one)).ToArray()
            is not [_, ..] files || uncovered.IsIgnored("/") ? [] :
        [
            new(
                StatusProblem.UnrecordedWrites,
                $"The code in {UncoveredPaths.Quoted(files)} has system calls that bypass the jacket, or generates "
                + "code that may have them. Its file changes are restored only below --files. If it writes nowhere "
                + "else, add the path of that code to --ignore."),
        ];

    /// <summary>Adds what has happened since the server's report, from any process.</summary>
    internal static GroupStatus Update(GroupStatus status, GroupFolder folder)
    {
        try
        {
            return new UncoveredWrites(folder, GroupSettings.Read(folder) ?? new GroupSettings()).AddTo(status);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            return status; // the server makes the same check, with its own version and permissions
        }
    }

    internal GroupStatus AddTo(GroupStatus status) =>
        status with { Problems = [.. status.Problems.Union(Problems)], Notes = [.. status.Notes.Union(Notes)] };

    private static GroupStatus Reported(GroupFolder folder)
    {
        try
        {
            return GroupStatus.Read(folder, DateTimeOffset.UtcNow);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new GroupStatus("", [], []); // a shutdown goes on, also with a dead disk
        }
    }

    private void AddFiles(OutsideList list, GroupFolder folder)
    {
        Problems.AddRange(Unreplicated(list, _uncovered));
        if (!list.IsComplete && !folder.UndoLog.IsComplete)
        {
            Notes.Add(
                "The program was started without a backup, or by an earlier release. Files that it wrote outside "
                + "--files at that time are not replicated. With an earlier release's jacket, it also sees other "
                + "inode numbers after a failover, which breaks SQLite. Start it from the beginning to fix both.");
        }

        Problems.AddRange(Unrecorded(folder, _uncovered, 0));
    }
}
