namespace Ccr.Artemis;

/// <summary>
/// Rejects a restart that would take a Ccr application back behind what it has told its databases. The jacket leaves
/// the markers (ccr_guard.h). They are removed with the group's checkpoints.
/// </summary>
internal static class CcrGuard
{
    private const string Risk =
        "Restoring it would take Ccr's transaction log back, so a transaction could commit in one database and roll "
        + "back in another. Nothing was modified.";

    /// <summary>Why none of the group's checkpoints may be restored, or null.</summary>
    internal static string? Problem(GroupFolder folder) => IsMarked(folder, "ccr-outside")
        ? "The program uses Ccr, and has connected outside its group without a door. Its earlier checkpoints are "
            + "invalid. Reach its databases through an outbound door."
        : null;

    /// <exception cref="CheckpointFailedException">The checkpoint must not be restored.</exception>
    internal static void Check(CheckpointServerOptions options, GroupStore store, long number)
    {
        if (Problem(options.Folder) is not null)
        {
            throw new CheckpointFailedException(
                $"The program uses Ccr, and connected outside its group without a door after checkpoint {number}. "
                + $"{Risk} Repeat its 'artemis run' with --anew, and Ccr recovers from its log.");
        }

        bool isCurrent =
            !options.Folder.HasEnded && number == store.Read(state => state.Candidates.LastOrDefault()?.Number);
        if (!isCurrent && IsMarked(options.Folder, "ccr") && options.Settings.Doors.Any(door => !door.LeadsIn))
        {
            throw new CheckpointFailedException(
                $"The program uses Ccr, and its outbound doors have released output since checkpoint {number}. {Risk} "
                + "Restart it without --at, or repeat its 'artemis run' with --anew.");
        }
    }

    private static bool IsMarked(GroupFolder folder, string name) =>
        File.Exists(Path.Combine(folder.Root, "before", name));
}
