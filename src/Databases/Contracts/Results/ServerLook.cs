namespace Ccr.Resources.Xa;

/// <summary>One reading of a primary's WAL positions and standbys (ADR 0030).</summary>
/// <param name="System">The system identifier, which the primary shares with its standbys and its copies.</param>
/// <param name="Life">The server's start time and timeline.</param>
/// <param name="Position">
/// The WAL position that the synchronous standbys have flushed. Without such a standby, the position that the primary
/// has flushed.
/// </param>
/// <param name="Replayed">
/// The WAL position at which the server's recovery ended. It is 0 after a start without recovery.
/// </param>
internal sealed record ServerLook(string System, ServerLife Life, long Position, long Replayed)
{
    /// <summary>The server's start time in seconds since 1970, as the server prints it.</summary>
    public string Started { get; init; } = "";

    /// <summary>The number of connected physical standbys.</summary>
    public int Standbys { get; init; }

    /// <summary>See <see cref="PostgreSqlStandbys.Connected"/>.</summary>
    public IReadOnlyList<string> StandbyNames { get; init; } = [];

    /// <summary>The server is configured to wait for a standby.</summary>
    public bool NamesStandbys { get; init; }

    /// <summary>The server's commits wait for every connected standby.</summary>
    public bool IsSynchronous { get; init; }

    /// <summary>
    /// True if this server was promoted from the timeline of <paramref name="before"/>, with no timeline in between.
    /// </summary>
    public bool Succeeds(ServerLook before) =>
        System == before.System && Life.Timeline == before.Life.Timeline + 1 && Replayed > 0;
}
