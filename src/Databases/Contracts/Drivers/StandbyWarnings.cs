using System.Collections.Concurrent;
using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Listens for PostgreSQL's warning that a wait for a synchronous standby was cancelled. A cancel by an administrator
/// or by statement_timeout leaves only this warning. One handler serves all connections, because it is added for every
/// commit.
/// </summary>
internal sealed class StandbyWarnings(MethodInvoker add, MethodInvoker remove, Delegate handler)
{
    private static readonly ConcurrentDictionary<Type, StandbyWarnings?> Known = new();
    private static readonly ConditionalWeakTable<object, object?> Warned = [];

    /// <summary>Starts to listen. Returns null if the driver has no Notice event.</summary>
    public static StandbyWarnings? Listen(DbConnection connection)
    {
        StandbyWarnings? warnings = Known.GetOrAdd(connection.GetType(), Find);
        warnings?.Start(connection);
        return warnings;
    }

    /// <summary>Rejects a server with synchronous standbys if this version of Npgsql would hide the warning.</summary>
    public static Task RequireAsync(DbConnection connection, CancellationToken cancel) =>
        NpgsqlNames.Notices.ProblemOf(connection) is { } problem
            ? RejectStandbysAsync(connection, problem, cancel)
            : Task.CompletedTask;

    /// <summary>Stops listening, and returns true if the warning has come.</summary>
    public bool Stop(DbConnection connection)
    {
        remove.Invoke(connection, handler);
        return Warned.TryGetValue(connection, out _) && Warned.Remove(connection);
    }

    private void Start(DbConnection connection) => add.Invoke(connection, handler);

    private static async Task RejectStandbysAsync(DbConnection connection, string problem, CancellationToken cancel)
    {
        if (await PostgreSqlStandbys.HasAnyAsync(connection, cancel).ConfigureAwait(false))
        {
            throw new ExplainedException(RefusalCode.Resource, problem);
        }
    }

    private static StandbyWarnings? Find(Type type) =>
        NpgsqlNames.NoticeEvent.In(type)
            is EventInfo { EventHandlerType: { } kind, AddMethod: { } adds, RemoveMethod: { } removes }
        && Delegate.CreateDelegate(kind, ((Action<object, EventArgs>)OnNotice).Method, false) is { } listener
            ? new StandbyWarnings(MethodInvoker.Create(adds), MethodInvoker.Create(removes), listener)
            : null;

    private static void OnNotice(object connection, EventArgs notice)
    {
        if (DriverTraits.RoutineOfNotice(notice) == "SyncRepWaitForLSN")
        {
            Warned.AddOrUpdate(connection, null);
        }
    }
}
