using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Artemis;

/// <summary>The group that a checkpoint server or a backup serves, and its transaction manager.</summary>
internal sealed record CheckpointServerOptions
{
    /// <summary>The group's directory.</summary>
    public required GroupFolder Folder { get; init; }

    /// <summary>The group's settings.</summary>
    public GroupSettings Settings { get; init; } = new();

    /// <summary>The name of the manager's node. The server registers as NODE.artemis-GROUP.</summary>
    public required string Node { get; init; }

    /// <summary>The path of the manager's socket.</summary>
    public required string ManagerSocket { get; init; }

    /// <summary>The path of the Location Server's socket, if the node has one.</summary>
    public string? LocationSocket { get; init; }

    /// <summary>
    /// Receives the log. <see cref="LogLevel.Error"/> means that the program is not protected as configured.
    /// </summary>
    public ILogger? Logger { get; init; }

    /// <summary>
    /// The command line that starts the group's door process, such as <c>ccrctl artemis door NAME</c>. If it is empty
    /// and the group has doors, that process must already be running.
    /// </summary>
    public IReadOnlyList<string> DoorCommand { get; init; } = [];

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary><see cref="Logger"/>, or one that discards everything.</summary>
    internal ILogger Events => Logger ?? NullLogger.Instance;

    internal string ServerName => GroupSettings.ServerNameOf(Node, Folder, Folder.Part);

    /// <summary>The Server that keeps the group's backup; null: it has none.</summary>
    internal string? BackupName =>
        Settings.Backup is { } node ? GroupSettings.ServerNameOf(node, Folder, Settings.Part) : null;

    /// <summary>Whether the group uses direct commits: responses wait for it, and it runs on one node.</summary>
    internal bool WantsDirectCommits => Settings is { Doors.Count: > 0, Listen: null, Home: null, Part: null };

    /// <summary>Such a door resets new connections until it knows that the program is restored.</summary>
    internal bool HasOutboundDoor => Settings.Doors.Any(door => !door.LeadsIn);

    /// <summary>What takes part in each checkpoint beside the local processes.</summary>
    internal IReadOnlyList<ICheckpointParticipant> Participants { get; init; } = [];

    /// <summary>The link to the home, if this node has only a part of the group.</summary>
    internal ICheckpointParticipant? Part { get; init; }

    /// <summary>Ends the program at once; a test's program is the test itself.</summary>
    internal Action<int> Kill { get; init; } = static pid => _ = Libc.kill(pid, Libc.SigKill);

    /// <summary>How long a transaction waits for the group's lock.</summary>
    internal TimeSpan LockTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a checkpoint waits for a program that is alive and not connected.</summary>
    internal TimeSpan MemberTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a checkpoint waits for the program's responses.</summary>
    internal TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>How often the signal is repeated while the program has not paused.</summary>
    internal TimeSpan SignalInterval { get; init; } = TimeSpan.FromSeconds(1);
}
