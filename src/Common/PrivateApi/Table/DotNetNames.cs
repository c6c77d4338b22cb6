using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for .NET.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class DotNetNames
{
    private const string Core = "System.Private.CoreLib", Local = "System.Transactions.Local";
    private const string Transaction = $"System.Transactions.Transaction, {Local}";
    private const string State = $"System.Transactions.InternalTransaction, {Local}";
    private const string Set = $"System.Transactions.VolatileEnlistmentSet, {Local}";
    private const string Enlistment = $"System.Transactions.InternalEnlistment, {Local}";
    private const string Scope = $"System.Transactions.TransactionScope, {Local}";
    private const string Pool = $"System.Threading.PortableThreadPool, {Core}";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Scopes = Rows.Guarantee(
        "Finds the current `TransactionScope`.", NameTable.NoStart);

    public static readonly NamedMember
        FindScope = Scopes.Method(
            Transaction, "GetCurrentTransactionAndScope", "TxLookup, Transaction&, TransactionScope&, Transaction&"),
        ScopeKey = Scopes.Field(
            $"System.Transactions.CallContextCurrentData, {Local}", "s_currentTransaction", "AsyncLocal`1");

    public static readonly LibraryUse Drivers = Rows.Guarantee(
        "Finds the drivers that have enlisted by themselves.",
        "Scopes and RunAsync are rejected, because such a driver could commit without Ccr.");

    public static readonly NamedMember
        InternalTransaction = Drivers.Field(Transaction, "_internalTransaction"),
        PhaseOne = Drivers.Field(State, "_phase1Volatiles"),
        Enlistments = Drivers.Field(Set, "_volatileEnlistments"),
        EnlistmentCount = Drivers.Field(Set, "_volatileEnlistmentCount", "Int32"),
        Notification = Drivers.Field(Enlistment, "_twoPhaseNotifications");

    public static readonly LibraryUse Completions = Rows.Guarantee(
        "Sees that a library in a handler's RunAsync waits for `TransactionCompleted`.", NameTable.NoStart);

    public static readonly NamedMember CompletedHandlers = Completions.Field(State, "_transactionCompletedDelegate");

    public static readonly LibraryUse Commits = Rows.Convenience(
        "[Calls the drivers in parallel](../internals/adr/0015-drivers-side-by-side.md), and explains their "
        + "errors.",
        "The commit of a scope is slower, or its error lacks the cause.");

    public static readonly NamedMember
        PhaseZero = Commits.Field(State, "_phase0Volatiles"),
        AbortReason = Commits.Field(State, "_innerException", "Exception"),
        IsAsyncCommit = Commits.Field(State, "_asyncCommit", "Boolean");

    public static readonly LibraryUse Votes = Rows.Convenience(
        "Votes for an enlisted connection that has failed.",
        "In assisted mode a connection that fails to prepare keeps its locks until it is closed.");

    public static readonly NamedMember
        EnlistmentState = Votes.Field(Enlistment, "_twoPhaseState"),
        Vote = Votes.Property(Enlistment, "PreparingEnlistment", "PreparingEnlistment"),
        WaitingState = Votes.Type($"System.Transactions.VolatileEnlistmentPreparingAborting, {Local}");

    public static readonly LibraryUse Suspended = Rows.Convenience(
        "Finds the transactions that inner scopes have suspended.",
        "Only a timeout ends an inner scope's wait for the connection of an outer one. A handler's scope inside "
        + "`Suppress` is rejected.");

    public static readonly NamedMember
        OuterScope = Suspended.Field(Scope, "_savedCurrentScope", "TransactionScope"),
        OuterTransaction = Suspended.Field(Scope, "_savedCurrent", "Transaction");

    public static readonly LibraryUse ScopeEnd = Rows.Guarantee(
        "Sees on the stack that a rollback is the end of its scope.", "Each rollback ends the sessions of its scope.");

    public static readonly NamedMember DisposeScope = ScopeEnd.Method(Scope, "Dispose");

    public static readonly LibraryUse Copies = Rows.Guarantee(
        "Copies a connection of Npgsql.", "Code that needs an NpgsqlConnection cannot get one in a transaction.");

    public static readonly NamedMember Clone = Copies.Method($"System.Object, {Core}", "MemberwiseClone", "");

    public static readonly LibraryUse Advice = Rows.Convenience(
        "Adds advice to the message of a driver's exception.", "The advice is missing.");

    public static readonly NamedMember Message = Advice.Field($"System.Exception, {Core}", "_message", "String");

    public static readonly LibraryUse Threads = Rows.Convenience(
        "[Raises fixed limits of the thread pool](../internals/adr/0028-blocked-threads.md).",
        "Blocking calls can use up a thread pool whose limits the runtime's configuration has fixed.");

    public static readonly NamedMember
        PoolInstance = Threads.Field(Pool, "ThreadPoolInstance"),
        MinThreads = Threads.Field(Pool, "_minThreads", "Int16"),
        MaxThreads = Threads.Field(Pool, "_maxThreads", "Int16"),
        ThreadBlocked = Threads.Method(Pool, "NotifyThreadBlocked", ""),
        ThreadUnblocked = Threads.Method(Pool, "NotifyThreadUnblocked", "");
}
