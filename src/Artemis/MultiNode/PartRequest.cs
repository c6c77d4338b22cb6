using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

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

    /// <inheritdoc cref="CheckpointServerOptions.Logger"/>
    public ILogger? Logger { get; init; }

    /// <summary>Receives the messages that the user has to see.</summary>
    public ILogger Notices { get; init; } = NullLogger.Instance;

    /// <summary><see cref="Logger"/>, or one that discards everything.</summary>
    internal ILogger Events => Logger ?? NullLogger.Instance;
}
