using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The parameters of <see cref="GroupPart.ServeAsync(PartRequest, CancellationToken)"/>.</summary>
internal sealed record PartRequest
{
    /// <summary>The part's directory.</summary>
    public required GroupFolder Folder { get; init; }

    /// <summary>Names this node's data directory and the home. A new part may leave its address to the home.</summary>
    public required GroupSettings Settings { get; init; }

    /// <summary>
    /// The program of a new part. If empty, the part's earlier program is restored when the home restarts.
    /// </summary>
    public IReadOnlyList<string> Command { get; init; } = [];

    /// <summary>Receives log messages.</summary>
    public Action<string> Log { get; init; } = static _ => { };

    /// <inheritdoc cref="CheckpointServerOptions.Logger"/>
    public ILogger? Logger { get; init; }

    /// <summary>Receives the messages that the user has to see.</summary>
    public Action<string> Tell { get; init; } = static _ => { };

    /// <summary>Writes to both <see cref="Logger"/> and <see cref="Log"/>.</summary>
    internal ILogger Events => new DelegateLogger(Log, Logger);
}
