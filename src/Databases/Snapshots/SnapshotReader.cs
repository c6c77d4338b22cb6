namespace Ccr.Resources.Databases;

/// <summary>
/// The steps of one reader in a <see cref="SnapshotQueue"/>. They run in the reader's own context, and may be repeated.
/// A database that exports its snapshot needs the reader's connection only after the pause.
/// </summary>
/// <param name="Databases">The databases that the reader reads.</param>
internal sealed record SnapshotReader(DatabaseDefinition[] Databases)
{
    /// <inheritdoc cref="SnapshotRequest.NeedsQuiet"/>
    public bool NeedsQuiet { get; init; }

    /// <summary>How many readers with <see cref="Open"/> may share a pause.</summary>
    public int AtOnce { get; init; } = int.MaxValue;

    /// <summary>Opens the connections that <see cref="Take"/> needs, just before the pause.</summary>
    public Func<Task>? Open { get; init; }

    /// <summary>Takes the snapshots that cannot be exported, while commits are paused.</summary>
    public Func<Task>? Take { get; init; }

    /// <summary>Opens the other connections, after the pause.</summary>
    public Func<Task>? OpenOthers { get; init; }

    /// <summary>
    /// Imports the exported snapshots. It receives the snapshot ID of each database, or null for a database without
    /// one.
    /// </summary>
    public Func<string?[], Task>? Import { get; init; }
}
