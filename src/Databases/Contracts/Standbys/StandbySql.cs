using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>Runs statements, and returns the text in the last row.</summary>
internal delegate Task<string> StandbyQuery(string statements);

/// <summary>An engine's queries for the positions of its standbys. Each returns one text.</summary>
internal abstract class StandbySql
{
    /// <summary>
    /// An expression for "LIFE/WAITS/RECEIVERS". LIFE changes with each start of the server. WAITS is "t" if commits
    /// wait for a synchronous standby. RECEIVERS is empty if nobody receives the server's log, and changes when a
    /// receiver comes, goes or changes its role.
    /// </summary>
    public abstract string Senders { get; }

    /// <summary>A query for <see cref="ServerTimeline.Parse"/>. Some hosted servers reject it.</summary>
    public abstract string Timeline { get; }

    /// <summary>The remedy for a standby whose position the role cannot read.</summary>
    public abstract string HowToGrant { get; }

    public static string LifeOf(string senders) => senders[..senders.IndexOf('/', StringComparison.Ordinal)];

    public static bool IsSynchronous(string senders) => senders.Contains("/t/", StringComparison.Ordinal);

    public static bool HasReceivers(string senders) => !senders.EndsWith('/');

    /// <summary>A query for <see cref="StandbyReading.Parse"/>.</summary>
    /// <param name="pauseMs">The server first waits so long.</param>
    /// <param name="hasPositions">False for a server that rejects <see cref="Timeline"/>.</param>
    public abstract string Reading(int pauseMs, bool hasPositions);

    /// <summary>True if a promoted server shows that it has replayed a timeline up to a clean shutdown.</summary>
    public abstract Task<bool> FollowsShutdownAsync(DbConnection connection, int timeline, CancellationToken cancel);
}

/// <summary>The history of a primary's log.</summary>
/// <param name="Life">See <see cref="StandbySql.Senders"/>.</param>
/// <param name="System">The identifier that the server shares with its standbys. Empty if it is not known.</param>
/// <param name="Number">The timeline, which each promotion raises. 0 if it is not known.</param>
/// <param name="Replayed">The position at which the server's recovery ended. 0 after a start without recovery.</param>
internal sealed record ServerTimeline(string Life, string System, int Number, long Replayed)
{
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
}

/// <summary>A process that receives a primary's log.</summary>
/// <param name="Process">The ID of its sender on the primary.</param>
/// <param name="Name">Its application name.</param>
/// <param name="Slot">The name of its replication slot, or an empty text.</param>
/// <param name="Kind">What it is.</param>
/// <param name="Position">The position that it has flushed. 0 if that cannot be read.</param>
internal sealed record Receiver(string Process, string Name, string Slot, ReceiverKind Kind, long Position);

/// <summary>One reading of a primary and its receivers.</summary>
/// <param name="Senders">See <see cref="StandbySql.Senders"/>.</param>
/// <param name="Flushed">The position that the primary has flushed. 0 if that cannot be read.</param>
/// <param name="Receivers">All that are connected.</param>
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
