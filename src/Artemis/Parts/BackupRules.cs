namespace Ccr.Artemis;

/// <summary>What a backup asks of a group's parts: it has to outlive each, and to run all on one machine.</summary>
internal static class BackupRules
{
    /// <summary>Why the backup could not go on with a part, in a sentence; null: it could, or there is none.</summary>
    internal static string? Against(CheckpointServerOptions home, Guest part, IEnumerable<Guest> all)
    {
        if (home.Settings.Backup is not { } backup)
        {
            return null;
        }

        if (part.Node == backup || part.Node == home.Settings.Witness)
        {
            return $"{part.Node} is the {(part.Node == backup ? "backup" : "witness")} of the group "
                + $"'{home.Folder.Name}', and would be lost with its part: that needs another node.";
        }

        return all.Where(other => other != part).Select(other => (other.Node, other.State.Files))
            .Append((Node: home.Node, home.Settings.Files))
            .SelectMany(other => other.Files.SelectMany(theirs => part.State.Files
                .Where(own => Holds(own, theirs) || Holds(theirs, own))
                .Select(own => $"The files in '{own}' on {part.Node} and those in '{theirs}' on {other.Node} would "
                    + $"be mixed on the backup {backup}: give each part a path of its own.")))
            .FirstOrDefault();
    }

    private static bool Holds(string folder, string path) =>
        (path.TrimEnd('/') + "/").StartsWith(folder.TrimEnd('/') + "/", StringComparison.Ordinal);
}
