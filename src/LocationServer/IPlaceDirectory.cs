using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.LocationServer;

/// <param name="own">The current registrations of this node.</param>
/// <param name="logger">The Location Server's logger.</param>
internal delegate IPlaceDirectory PlaceDirectoryFactory(Func<IReadOnlyList<Place>> own, ILogger logger);

/// <summary>The Servers of all nodes of a cluster (ADR 0027). It is queried before the peers.</summary>
internal interface IPlaceDirectory : IAsyncDisposable
{
    /// <summary>A Server of this node has come or gone.</summary>
    void Changed();

    /// <summary>Finds a Server. It does not fail: after the time limit it returns a result from its cache.</summary>
    Task<DirectoryAnswer> FindAsync(string server, TimeSpan limit);
}

/// <param name="Places">The claims to the name.</param>
/// <param name="Doubt">Why the Server may exist although there is no claim, or null.</param>
internal sealed record DirectoryAnswer(Place[] Places, string? Doubt)
{
    public bool IsCached { get; init; }
}
