using Ccr.ApplicationSimulation.Sql;
using Ccr.Resources.Xa;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>The results of the queries of <see cref="PostgreSqlPositions"/>.</summary>
internal static class ModelStandbys
{
    private const string SmallQuery = "SELECT head, sender, process, flushed, received FROM wal_senders";
    private const string Sender = "streaming";

    public static string Simplify(string sql) => sql
        .Replace(PostgreSqlPositions.ReadingQuery, "SELECT standby_positions()", StringComparison.Ordinal)
        .Replace(PostgreSqlPositions.SmallQuery, SmallQuery, StringComparison.Ordinal)
        .Replace(PostgreSqlPositions.TimelineQuery, "SELECT server_timeline()", StringComparison.Ordinal)
        .Replace(PostgreSqlStandbys.Senders, "senders()", StringComparison.Ordinal);

    public static string Call(Server server, string function)
    {
        server.Follower?.Ship();
        string senders = HeadOf(server) + string.Join(',', Enumerable.Repeat(Sender, server.Standbys));
        return function switch
        {
            "senders" => senders,
            "server_timeline" =>
                $"{server.Started.Ticks}/{server.SystemId}/{server.Timeline:X8}/{server.Replayed ?? 0}",
            _ => string.Join('\n', [senders, $"{server.Storage.Position}", .. Receivers(server)]),
        };
    }

    /// <summary>The rows of <see cref="PostgreSqlPositions.SmallQuery"/>.</summary>
    public static Relation WalSenders(Server server)
    {
        server.Follower?.Ship();
        return Relation.Of("head sender process flushed received", Receivers(server).Take(server.Standbys)
            .Select(line => line.Split('\t'))
            .Select(one => new object?[] { HeadOf(server), Sender, one[0], $"{server.Storage.Position}", one[^1] }));
    }

    private static string HeadOf(Server server) => $"{server.Started.Ticks}/{(server.HasStandby ? 't' : 'f')}/";

    /// <summary>The position of a second standby cannot be read.</summary>
    private static IEnumerable<string> Receivers(Server server)
    {
        (string Slot, ReceiverKind Kind, long Position)[] all = server.Follower is { } follower
            ? [(follower.HasSlot ? "follower" : "", ReceiverKind.Asynchronous, follower.Received.Position)]
            : [("", ReceiverKind.Synchronous, server.Replicated), ("", ReceiverKind.Asynchronous, 0)];
        return all.Take(server.Standbys)
            .Select((one, process) => $"{process}\twalreceiver\t{one.Slot}\t{(int)one.Kind}\t{one.Position}")
            .Concat(all.Skip(server.Standbys).Concat(server.HasIdleSlot ? [("idle", ReceiverKind.Missing, 1)] : [])
                .Where(one => one.Slot is not "")
                .Select(one => $"\t\t{one.Slot}\t{(int)ReceiverKind.Missing}\t{one.Position}"));
    }
}
