using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>What the deadlock detector and the snapshots read in pg_locks. The model replaces their queries.</summary>
internal static class PostgreSqlLocks
{
    /// <summary>The tables that the transaction has read after a rewrite.</summary>
    public const string Rewritten = "SELECT name FROM rewritten_tables";

    /// <summary>The query on the model's views, or null if the model does not replace it.</summary>
    public static string? Simplify(string sql) =>
        sql.Contains("pg_blocking_pids", StringComparison.Ordinal)
            ? "SELECT target, owner, pid, mode, granted, blockers FROM lock_waits"
        : sql.Contains("objsubid = 1 AND mode = 'ShareLock'", StringComparison.Ordinal)
            ? "SELECT pid, published FROM advisory_keys WHERE pid <> pg_backend_pid()"
        : sql.Contains("pg_try_advisory_xact_lock_shared(k)", StringComparison.Ordinal)
            ? $"ROLLBACK; BEGIN; SELECT lock_keys('{sql.Split('{', '}')[1]}')"
        : sql.Contains("relation >= 16384", StringComparison.Ordinal) ? Rewritten
        : sql.Contains("'the prepared branch '", StringComparison.Ordinal) ? "SELECT 1"
        : null;

    /// <summary>If the server denies it, only a timeout ends a deadlock between servers.</summary>
    public static Relation Waits(Session reader) => !reader.Server.ShowsLocks
        ? throw reader.Error(ErrorCode.Denied)
        : Relation.Of("target owner pid mode granted blockers", reader.Server.Sessions
            .Where(one => one.WaitsFor is not null).GroupBy(one => one.WaitsFor!, one => one.Transaction)
            .SelectMany(queue => queue.Prepend(queue.Key).Select(one => RowOf(one, queue.Key))));

    public static Relation Keys(Server server) => Relation.Of(
        "pid published",
        from session in server.Sessions
        where session.HasTransaction
        from key in session.Transaction.AdvisoryKeys
        select new object?[] { session.Id, key });

    public static int LockKeys(Session session, string keys) =>
        (session.Transaction.AdvisoryKeys = [.. keys.Split(',').Select(long.Parse)]).Length;

    public static bool Cancel(Session? session)
    {
        session?.Cancel();
        return session is not null;
    }

    /// <summary>Every wait of the model is for the end of a transaction, so no waiter blocks another.</summary>
    private static object?[] RowOf(Transaction one, Transaction holder) => one == holder
        ? [$"({holder.Id})", NameOf(one), one.Session?.Id, "ExclusiveLock", true, null]
        : [$"({holder.Id})", NameOf(one), one.Session?.Id, "ShareLock", false, null];

    private static string NameOf(Transaction one) => one.Name is null ? $"{one.Session!.Id}:{one.Id}" : $"x{one.Id}:";
}
