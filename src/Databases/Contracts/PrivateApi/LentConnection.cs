using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Makes an NpgsqlConnection on the session of a branch, for code that needs that class. The branch's own connection
/// must be neither closed nor enlisted, so such code gets a copy that can do neither. Npgsql has no public way to share
/// a session: this sets private members of its versions 10 and 11 (docs/internals/adr/0016).
/// </summary>
internal sealed class LentConnection(
    FieldInfo closing, FieldInfo state, FieldInfo enlisted, FieldInfo[] caches, FieldInfo? disposed)
{
    private static readonly ConditionalWeakTable<Type, LentConnection?> Known = [];
    private static readonly object Closing = 1, Closed = ConnectionState.Closed;

    /// <summary>A copy for a library. It counts as another connection than the managed one.</summary>
    public static DbConnection? Of(XaConnection managed, Transaction? scope)
    {
        DbConnection? copy = CopyOf(managed, scope);
        if (copy is not null)
        {
            managed.Statements.Lend(copy);
        }

        return copy;
    }

    public static bool IsDisposed(DbConnection copy) => Known.GetValue(copy.GetType(), Find)!.HasDisposed(copy);

    /// <summary>A copy that the end of the branch closes. Null for another driver, or an unknown version.</summary>
    [SuppressMessage("Usage", "CA1816", Justification = "The driver does the same for its own connections.")]
    public static DbConnection? CopyOf(XaConnection managed, Transaction? scope)
    {
        if (Known.GetValue(managed.Inner.GetType(), Find) is not { } members)
        {
            return null;
        }

        DbConnection copy = members.Copy(managed.Inner, scope);
        GC.SuppressFinalize(copy);
        managed.CloseWithBranch(copy);
        return copy;
    }

    public static void Close(DbConnection copy) => Known.GetValue(copy.GetType(), Find)!.CloseCopy(copy);

    private static LentConnection? Find(Type type)
    {
        return NpgsqlNames.ConnectionType.TypeIn(type.Assembly) == type
            && NpgsqlNames.Lending.Members.All(one => Field(one) is not null) && DotNetNames.Clone.In(type) is not null
                ? new LentConnection(
                    Field(NpgsqlNames.Closing)!, Field(NpgsqlNames.StateField)!,
                    Field(NpgsqlNames.EnlistedTransaction)!,
                    [Field(NpgsqlNames.CachedCommand)!, Field(NpgsqlNames.CachedBatch)!], Field(NpgsqlNames.Disposed))
                : null;

        FieldInfo? Field(NamedMember member) => member.In(type) as FieldInfo;
    }

    private DbConnection Copy(DbConnection original, Transaction? scope)
    {
        DbConnection copy = (DbConnection)DotNetNames.Clone.InvokerFor(original)!.Invoke(original)!;
        closing.SetValue(copy, Closing); // Close returns at once if the connection seems to be closing already
        enlisted.SetValue(copy, scope); // enlisting in this transaction does nothing, and in another one is rejected
        foreach (FieldInfo cache in caches)
        {
            cache.SetValue(copy, null); // cached commands would run on the original
        }

        return copy;
    }

    private bool HasDisposed(DbConnection copy) => disposed?.GetValue(copy) is true;

    private void CloseCopy(DbConnection copy)
    {
        state.SetValue(copy, Closed);
        copy.Dispose();
    }
}
