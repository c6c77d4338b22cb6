using System.Data;
using System.Transactions;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>The branch that a <see cref="JoiningConnection"/> has joined, and the transaction of that branch.</summary>
/// <param name="connection">The branch's connection.</param>
/// <param name="scope">The transaction of a TransactionScope; null for an entered action or a service's caller.</param>
/// <param name="before">The branch that the same connection joined before this one.</param>
internal sealed class JoinedBranch(XaConnection connection, Transaction? scope, JoinedBranch? before = null)
{
    private readonly TransactionInformation? _information = scope?.TransactionInformation;
    private readonly object? _entered = scope is null ? Entered : null;

    /// <summary>An earlier branch that is still open, such as that of an outer scope.</summary>
    private readonly JoinedBranch? _outer = OuterOf(before, connection);

    public XaConnection Connection { get; } = connection;

    public ConnectionSettings Settings { get; } = before?.Find(connection)?.Settings.Reopened() ?? new();

    /// <summary>The status of the scope's transaction, or null without a scope.</summary>
    public TransactionStatus? Status => _information is null ? null : ScopeStatus.Of(_information);

    /// <summary>
    /// True once the scope's transaction has ended. Its branches are rolled back in the background, and may be open for
    /// a moment longer.
    /// </summary>
    public bool IsScopeOver => Status is not (null or TransactionStatus.Active);

    /// <summary>True if the running code works in this branch's transaction.</summary>
    public bool IsCurrent => IsCurrentScope(scope) && (scope is not null || Entered == _entered);

    private static object? Entered => TransactionContext.Locate().Join()?.Identity;

    /// <summary>Ends the connection's settings in all its open branches, because it gets another user.</summary>
    public void EndSettings()
    {
        Settings.End(hasOtherUser: true);
        _outer?.EndSettings();
    }

    public static bool IsCurrentScope(Transaction? scope)
    {
        try
        {
            return TransactionContext.Locate().Scope == scope;
        }
        catch (InvalidOperationException)
        {
            return true; // between Complete and Dispose, where drivers go on working too
        }
    }

    public static InvalidOperationException NotCurrent(string database) => new(
        $"The connection to {database} is open in another transaction, so nothing was executed. In an inner "
        + "TransactionScope (RequiresNew, Suppress), use another connection or DbContext. If requests share the "
        + "connection (AddDbContextPool, AddDbContextFactory), register the context with UseCcr of the package "
        + "Ccr.EntityFrameworkCore. If the scope is lost after await, give it "
        + "TransactionScopeAsyncFlowOption.Enabled.");

    private static JoinedBranch? OuterOf(JoinedBranch? earlier, XaConnection branch)
    {
        while (earlier is not null
            && (earlier.Connection == branch || earlier.Connection.State == ConnectionState.Closed))
        {
            earlier = earlier._outer;
        }

        return earlier;
    }

    private JoinedBranch? Find(XaConnection branch)
    {
        JoinedBranch? found = this;
        while (found is not null && found.Connection != branch)
        {
            found = found._outer;
        }

        return found;
    }
}
