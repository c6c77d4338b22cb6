using System.Data;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr;

/// <summary>
/// An NpgsqlConnection on the session of a managed branch, for libraries that take no other class. It is sealed, and
/// the branch's own one must be neither closed nor enlisted, so they get a copy of it that can do neither. Npgsql has
/// no public way to share a session: the members below are private ones of its version 10 (docs/adr/0016).
/// </summary>
internal static class LentConnection
{
    /// <exception cref="NotSupportedException">This version of Npgsql is made otherwise.</exception>
    public static NpgsqlConnection Of(XaConnection managed, Transaction scope)
    {
        NpgsqlConnection lent = Copy((NpgsqlConnection)managed.Inner, scope);
        managed.Ending += () =>
        {
            // Its next statement would be outside the branch, or in the session's next user's.
            StateOf(lent) = ConnectionState.Closed;
            lent.Dispose();
        };
        managed.Open(); // throws if the branch has ended meanwhile
        return lent;
    }

    private static NpgsqlConnection Copy(NpgsqlConnection own, Transaction scope)
    {
        try
        {
            NpgsqlConnection copy = (NpgsqlConnection)MemberwiseClone(own);
            ClosingOf(copy) = 1; // Close returns at once where somebody seems to be closing already
            SetEnlisted(copy, scope); // enlisting in this one does nothing then, and in another one is refused
            SetCachedCommand(copy, null); // these would run on the original
            SetCachedBatch(copy, null);
            _ = StateOf(copy); // fails now, and not when the branch ends
            return copy;
        }
        catch (MissingMemberException e)
        {
            throw new NotSupportedException(
                $"Ccr cannot lend a connection of Npgsql {typeof(NpgsqlConnection).Assembly.GetName().Version}: use "
                + "Npgsql 10, or give the library connections of its own and call Assist in the scope.", e);
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern object MemberwiseClone(object original);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_closing")]
    private static extern ref int ClosingOf(NpgsqlConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_fullState")]
    private static extern ref ConnectionState StateOf(NpgsqlConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_EnlistedTransaction")]
    private static extern void SetEnlisted(NpgsqlConnection connection, Transaction scope);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_CachedCommand")]
    private static extern void SetCachedCommand(NpgsqlConnection connection, NpgsqlCommand? command);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_CachedBatch")]
    private static extern void SetCachedBatch(NpgsqlConnection connection, NpgsqlBatch? batch);
}
