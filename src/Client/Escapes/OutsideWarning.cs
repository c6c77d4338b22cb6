namespace Ccr.Client;

/// <summary>
/// Warnings about work that is not in the transaction that its code suggests. The kind is the value of the log
/// property OutsideTransaction, which alerts select.
/// </summary>
internal static class OutsideWarning
{
    /// <summary>A write on a connection that is not part of the transaction.</summary>
    public const string OtherConnection = "other-connection";

    /// <summary>A request has succeeded at a service that has not joined.</summary>
    public const string Service = "service";

    /// <summary>Drivers commit a scope without Ccr.</summary>
    public const string UnmanagedScope = "unmanaged-scope";

    /// <summary>A task has outlived its failed attempt.</summary>
    public const string LateTask = "late-task";

    /// <summary>A scope has no effect, because an action is entered.</summary>
    public const string ScopeIgnored = "scope-ignored";

    /// <summary>A scope in an entered action is a transaction of its own.</summary>
    public const string SeparateScope = "separate-scope";

    /// <summary>A DbContext has unsaved changes at the commit.</summary>
    public const string Unsaved = "unsaved-changes";

    /// <summary>A tracked change may have survived the rollback of a savepoint.</summary>
    public const string NotUndone = "not-undone";

    /// <summary>Call it before work that joins the entered transaction.</summary>
    /// <param name="target">The database or service.</param>
    public static void IfScopeIsIgnored(string target)
    {
        if (TransactionContext.IsInUnclearScope && TransactionContext.Entered is TransactionContext.Root entered)
        {
            entered.Lines.WarnOutside(
                ScopeIgnored,
                $"A TransactionScope is ignored: work at {target} joins the action of CcrAmbient.Enter, also with "
                + "RequiresNew. Use RunAsync instead of BeginAsync, or put CcrAmbient.EnterNothing() around the "
                + "scope. This is logged once.");
        }
    }

    /// <summary>Call it when Ccr joins a scope.</summary>
    public static void IfScopeIsSeparate() => (TransactionContext.Entered as TransactionContext.Root)?.Lines
        .WarnOutside(
            SeparateScope,
            "A TransactionScope does not join the action of CcrAmbient.Enter, and commits on its own. To get one "
            + "transaction, use RunAsync instead of BeginAsync. If it is meant so, put CcrAmbient.EnterNothing() "
            + "around the scope. This is logged once.");
}
