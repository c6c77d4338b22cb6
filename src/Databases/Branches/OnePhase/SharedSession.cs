using System.Collections.Concurrent;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// The databases of a transaction that have the same <see cref="XaDatabase.SessionKey"/>. Only the first has a branch.
/// The others get connections to its session.
/// </summary>
internal sealed class SharedSession(XaDatabase first)
{
    private static readonly ConditionalWeakTable<AtomicAction, SharedSession> Known = [];

    private readonly ConcurrentDictionary<XaDatabase, XaConnection> _connections = new();

    private XaDatabase First => first;

    /// <summary>
    /// Returns a connection to the shared session. Returns null if the database needs a branch of its own, as a
    /// read-only database does.
    /// </summary>
    public static async ValueTask<XaConnection?> OpenAsync(
        AtomicAction action, XaDatabase database, XaOpenOptions options, CancellationToken cancellation)
    {
        if (Known.TryGetValue(action, out SharedSession? shared)
            && shared._connections.TryGetValue(database, out XaConnection? open))
        {
            return open;
        }

        shared = options.Mode == BranchMode.ReadOnly ? null : Known.GetValue(action, _ => new(database));
        if (shared is null || shared.First == database || shared.First.SessionKey != database.SessionKey)
        {
            return null;
        }

        XaConnection own = await action.OpenAsync(shared.First, options, cancellation).ConfigureAwait(false);
        if (action.Find(shared.First.Name) is not XaBranch { IsReadOnly: false, Local: { } session })
        {
            return null;
        }

        XaConnection other = own.ForDatabase(database.Name);
        string? why = await session.ShareAsync(shared.First, database, cancellation).ConfigureAwait(false)
            ?? await EnterAsync(session, other, cancellation).ConfigureAwait(false);
        return why is null
            ? shared._connections.GetOrAdd(database, other)
            : throw action.OnePhase!.Reject(new(database.Name, why));
    }

    /// <summary>
    /// An empty statement selects the database, so that a failure shows when the connection is opened.
    /// </summary>
    private static async ValueTask<string?> EnterAsync(
        LocalSession session, XaConnection connection, CancellationToken cancellation)
    {
        try
        {
            return await connection.Statements.RunAsync(
                session, static (_, _) => Task.FromResult<string?>(null), connection, by: null, cancellation)
                .ConfigureAwait(false);
        }
        catch (DbException e) when (session.WhyNotShared(e) is { } why)
        {
            return why;
        }
    }
}
