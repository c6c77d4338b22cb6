namespace Ccr.Artemis;

/// <summary>Finds what the program writes and no checkpoint covers, for the group's status.</summary>
internal sealed class UncoveredWrites
{
    /// <summary>An operator's client connects now and then, and a proxy all the time.</summary>
    private const long RecentNs = 60_000_000_000;

    private readonly UncoveredPaths _uncovered;

    internal UncoveredWrites(GroupFolder folder, GroupSettings settings)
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

        AddConnections(folder, hasDoor: settings.HasOwnNetwork);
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
                + (Records(folder, "program-").Select(one => one.Name).ToArray() is [_, ..] programs
                    ? $" The jacket was missing in {UncoveredPaths.Quoted(programs)}."
                    : "")),
        ];

    /// <summary>Code in an ignored directory may write elsewhere, so --ignore must name the file itself.</summary>
    internal static StatusProblem[] InlineCalls(GroupFolder folder, UncoveredPaths uncovered) =>
        Records(folder, "code-").Select(one => one.Name).Where(one => !uncovered.IsNamed(one)).ToArray()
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

    /// <summary>The jacket's records of one kind (before/outside.c).</summary>
    private static IEnumerable<(string Link, string Name)> Records(GroupFolder folder, string prefix) =>
        from record in Directory.Exists(folder.Connections) ? NamedFiles.Inside(folder.Connections) : []
        where record.StartsWith(prefix, StringComparison.Ordinal)
        let link = Path.Combine(folder.Connections, record)
        let name = NamedFiles.LinkTarget(link)
        where name is not null
        select (link, name);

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

    /// <summary>Only a door promises that no output is repeated or undone. Without one, this is a note.</summary>
    private void AddConnections(GroupFolder folder, bool hasDoor)
    {
        HashSet<string> bypassing = [], others = [];
        foreach ((string link, string name) in Records(folder, "to-").Concat(Records(folder, "from-")))
        {
            if (_uncovered.IsIgnored(name) || _uncovered.IsIgnored(NamedFiles.RealPath(name)))
            {
                continue;
            }

            // A transaction at a manager can include the checkpoint.
            bool isCcr = Path.GetFileName(name) is "manager.sock" or "location.sock";
            bool isCurrent = Path.GetFileName(link).StartsWith("to-", StringComparison.Ordinal)
                || FileClock.NowNs - FileState.Under(link)?.WrittenNs < RecentNs;
            (hasDoor && isCurrent && !isCcr ? bypassing : others).Add(name);
        }

        if (bypassing.Count > 0)
        {
            Problems.Add(new(
                StatusProblem.UncoveredSocket,
                $"The program bypasses its doors through {UncoveredPaths.Quoted(bypassing)}. A restart would repeat "
                + "or undo what it has sent there. Use TCP through a door, or run the other process in the group. If "
                + "that is harmless, add the path to --ignore."));
        }

        if (others.Count > 0)
        {
            Notes.Add($"No checkpoint covers what the program has sent through {UncoveredPaths.Quoted(others)}.");
        }
    }
}
