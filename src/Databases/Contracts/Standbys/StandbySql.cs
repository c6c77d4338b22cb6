using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>A connection to a primary, on which its standbys are read.</summary>
/// <param name="Connection">Returns the connection, whose settings also serve for the standbys.</param>
/// <param name="RowsAsync">Runs statements, and returns the rows of all of them.</param>
internal sealed record StandbyQuery(Func<DbConnection?> Connection, Func<string, Task<List<string[]>>> RowsAsync)
{
    public static StandbyQuery On(DbConnection connection, CancellationToken cancel) =>
        new(() => connection, text => Sql.RowsAsync(connection, text, TextsOf, cancel));

    public static string[] TextsOf(DbDataReader row) => [.. Enumerable.Range(0, row.FieldCount).Select(row.Text)];

    /// <summary>Returns the first value of the last row.</summary>
    public async Task<string> TextAsync(string statements) =>
        (await RowsAsync(statements).ConfigureAwait(false))[^1][0];
}

/// <summary>Reads the positions of an engine's standbys. Its methods throw what the driver throws.</summary>
internal abstract class StandbySql
{
    /// <summary>False if the statement that writes cannot also return the text of <see cref="SendersAsync"/>.</summary>
    public virtual bool IsReadWithWrite => true;

    /// <summary>The remedy for a standby whose position the role cannot read.</summary>
    public abstract string HowToGrant { get; }

    public static string LifeOf(string senders) => senders[..senders.IndexOf('/', StringComparison.Ordinal)];

    public static bool IsSynchronous(string senders) => senders.Contains("/t/", StringComparison.Ordinal);

    public static bool HasReceivers(string senders) => !senders.EndsWith('/');

    /// <summary>
    /// Returns "LIFE/WAITS/RECEIVERS". LIFE changes when another server answers. WAITS is "t" if commits wait for a
    /// synchronous standby. RECEIVERS is empty if nobody receives the server's log, and changes when a receiver comes,
    /// goes or changes its role.
    /// </summary>
    public abstract Task<string> SendersAsync(StandbyQuery query);

    /// <summary>Some hosted servers reject this.</summary>
    public abstract Task<ServerTimeline> TimelineAsync(StandbyQuery query);

    /// <param name="query">The connection.</param>
    /// <param name="pauseMs">The reading begins after this time.</param>
    /// <param name="hasPositions">False for a server that rejects <see cref="TimelineAsync"/>.</param>
    /// <param name="isIgnored">True for a standby that need not be read.</param>
    public abstract Task<StandbyReading> ReadAsync(
        StandbyQuery query, int pauseMs, bool hasPositions, Func<Receiver, bool> isIgnored);

    /// <summary>What the start of a branch has shown of its server, unless <see cref="IsReadWithWrite"/>.</summary>
    public virtual (string Life, bool HasLog)? ServerOf(DbConnection connection) => null;
}

/// <summary>The history of a primary's log.</summary>
/// <param name="Life">See <see cref="StandbySql.SendersAsync"/>.</param>
/// <param name="System">The identifier that the server shares with its standbys. Empty if it is not known.</param>
/// <param name="Number">The timeline, which each promotion raises. 0 if it is not known.</param>
/// <param name="Replayed">The position at which the server's recovery ended. 0 after a start without recovery.</param>
internal sealed record ServerTimeline(string Life, string System, int Number, long Replayed)
{
    /// <summary>False if the engine has no timelines. <see cref="System"/> then names the server itself.</summary>
    public bool IsNumbered { get; init; } = true;

    /// <summary>Changes with each promotion, and stays at a restart.</summary>
    public string Term => IsNumbered ? $"{System}/{Number}" : Life;

    public bool MayBePromoted => !IsNumbered || Number > 1;

    public bool IsSameServer(ServerTimeline other) => (Life, System) == (other.Life, other.System);

    /// <summary>Parses "LIFE/SYSTEM/TIMELINE/REPLAYED", with a hexadecimal timeline. A standby returns less.</summary>
    public static ServerTimeline Parse(string text) =>
        text.Split('/') is [var life, var system, var number, var replayed, ..]
            ? new(
                life, system, int.Parse(number, NumberStyles.HexNumber, CultureInfo.InvariantCulture),
                long.Parse(replayed, CultureInfo.InvariantCulture))
            : throw new StandbyException("The server has become a standby.");
}

internal enum ReceiverKind
{
    /// <summary>An archiver, a backup or a logical subscriber, which cannot be promoted.</summary>
    Other,

    /// <summary>A standby that has just connected, and still fetches older parts of the log.</summary>
    CatchingUp,

    /// <summary>A standby for which the server's commits wait.</summary>
    Synchronous,

    Asynchronous,

    /// <summary>A standby that is not connected, although the server expects it.</summary>
    Missing,
}

/// <summary>A process that receives a primary's log.</summary>
/// <param name="Process">The ID of its sender on the primary.</param>
/// <param name="Name">Its application name.</param>
/// <param name="Slot">The name of its replication slot, or an empty text.</param>
/// <param name="Kind">What it is.</param>
/// <param name="Position">The position that it has flushed. 0 if that cannot be read.</param>
internal sealed record Receiver(string Process, string Name, string Slot, ReceiverKind Kind, long Position)
{
    /// <summary>Why it is missing or cannot be read, with the remedy. Null if the engine has nothing to add.</summary>
    public string? Why { get; init; }
}

/// <summary>One reading of a primary and its receivers.</summary>
/// <param name="Senders">See <see cref="StandbySql.SendersAsync"/>.</param>
/// <param name="Flushed">The position that the primary has flushed. 0 if that cannot be read.</param>
/// <param name="Receivers">All that are connected or missing.</param>
internal sealed record StandbyReading(string Senders, long Flushed, Receiver[] Receivers)
{
    /// <summary>Parses one line for each of the first two values, and one with tabs for each receiver.</summary>
    public static StandbyReading Parse(string text)
    {
        string[] lines = text.Split('\n');
        return new(lines[0], Number(lines[1]), Array.ConvertAll(lines[2..], ReceiverOf));

        static Receiver ReceiverOf(string line) => line.Split('\t') is [var id, var name, var slot, var kind, var at]
            ? new(id, name, slot, (ReceiverKind)Number(kind), Number(at))
            : throw new InvalidOperationException($"A standby's position cannot be parsed: {line}");

        static long Number(string digits) => long.Parse(digits, CultureInfo.InvariantCulture);
    }
}
