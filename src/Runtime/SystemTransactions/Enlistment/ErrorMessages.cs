using System.Globalization;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>The texts of exceptions. Each says what is wrong, and what to do.</summary>
internal static class ErrorMessages
{
    public const string NoScope =
        "There is no Transaction.Current. Under Suppress or EnterNothing, use CreateConnection, or call RunAsync "
        + "again. Otherwise do this work in CcrRuntime.RunAsync, or open a TransactionScope first, with "
        + "TransactionScopeAsyncFlowOption.Enabled if the code uses await.";

    public const string NoScopeInHandler =
        "This code runs in a branch of its caller's transaction, which CcrTransactions cannot open. Use "
        + "CcrRuntime.OpenAsync, or XaDatabase.OpenAsync.";

    public const string ScopeWithoutFlow =
        "RunAsync does not join a TransactionScope that is bound to its thread, so the work has not run. Create that "
        + "scope with TransactionScopeAsyncFlowOption.Enabled. If this code has no scope, other code has awaited in "
        + "one without that option, and has left it on this thread. The analyzer CCR102 finds that code.";

    public const string OnSocketThread =
        $"The transaction is rolled back. Because of {SocketThread.Setting}, its TransactionScope was disposed of on "
        + "a thread that serves sockets, where the commit could wait for itself. Use RunAsync, or call "
        + "'await Task.Yield()' before the scope ends, or remove that variable.";

    public const string AssistInHandler =
        "This code runs in a branch of its caller's transaction, which has no assisted mode. Remove Assist, and open "
        + "the databases through Ccr (UseCcr, OpenAsync or OpenNpgsql) in RunAsync. If you want a separate "
        + "transaction, put CcrAmbient.EnterNothing() around its scope.";

    public const string AttemptOver =
        "There is no Transaction.Current, because this task was started in an attempt of RunAsync that did not commit. "
        + "Await all tasks inside the work, for example with Task.WhenAll.";

    public const string Over =
        "The transaction has ended: it was rolled back, or has timed out. Retry as a new transaction.";

    public const string BranchOver =
        "This RunAsync has joined the transaction of a request, which was rolled back. Nothing was committed. Await "
        + "the task in the handler, or start it in AfterCommit.";

    public const string SomebodyDurable =
        "A durable resource was enlisted in this transaction before Ccr, so Ccr cannot coordinate it. Call Assist or "
        + "open Ccr's connection first, directly after creating the TransactionScope, and enlist no other durable "
        + "resource (EnlistDurable, EnlistPromotableSinglePhase, SqlClient). For SQL Server, use AddSqlServer.";

    public const string NoSecondDurable =
        "Ccr coordinates this transaction, and a second durable resource cannot join it (EnlistDurable, a promotion to "
        + "MSDTC, a propagation token). Open its database through Ccr. Outside the TransactionScope it would "
        + "commit on its own.";

    public const string AssistBeforeOpen =
        "A driver enlisted in this transaction before Assist was called, and may use a name that cannot be recovered. "
        + "Call Assist directly after creating the TransactionScope.";

    private const string DriverEnlisted = "A driver enlisted by itself in a transaction that Ccr coordinates";

    public const string Subordinate =
        "The transaction is a SubordinateTransaction, which needs MSDTC. Use a TransactionScope or a "
        + "CommittableTransaction.";

    public const string WhichOne =
        "There are several CcrTransactions in this process, and none takes part in Transaction.Current yet, so it is "
        + "unclear which one the request belongs to. Open a connection, or call Assist, before the first request; or "
        + "use one CcrTransactions for the whole process.";

    public const string NobodyAsked =
        "The databases could not be asked whether the branches are prepared, so the transaction is rolled back. Try "
        + "again.";

    public const string RolledBackElsewhere =
        "The transaction was rolled back while the application was using it (Transaction.Rollback, or an inner "
        + "TransactionScope that was not completed). Nothing was committed.";

    public static string ForTests => $"In a test that replaces its contexts, {RiskList.HowToAcceptUnrecovered}.";

    /// <param name="context">The class of the DbContext, if one was seen.</param>
    /// <param name="database">The connection's database, if it is known.</param>
    public static string DriverWithoutAssist(string? context, string? database) =>
        $"{DriverAdvice(context, database)} Or call Assist with its name directly after creating the TransactionScope.";

    /// <inheritdoc cref="DriverWithoutAssist"/>
    public static string DriverInRun(string? context, string? database) =>
        $"{DriverAdvice(context, database)} In RunAsync, such a connection of Npgsql or MySqlConnector may only read.";

    public static string ContextOutside(string context, string database) =>
        $"The DbContext {context} has written to {database} during a transaction, over a connection that is not part "
        + "of it. That write commits on its own, even if the transaction is rolled back. To make it part of the "
        + "transaction, register the context with UseCcr, and without Enlist=false. If it is meant so, use "
        + "TransactionScopeOption.Suppress. This is logged once.";

    public static string ContextWouldMiss(string context, string database) =>
        $"The DbContext {context} has not written to {database}, because its connection is not part of the "
        + "transaction. Register the context with UseCcr. If the write is meant to commit on its own, put it in a "
        + "TransactionScope with Suppress.";

    public static string TimeOver(TimeSpan after, string advice) => string.Create(CultureInfo.InvariantCulture,
        $"The transaction timed out after {after.TotalSeconds:0.0} s. It was rolled back, and its running statements "
        + $"were cancelled. {advice}");

    public static string NotDecided(string database) =>
        $"The response of the deciding database {database} was lost, and it had not committed, so the transaction is "
        + "rolled back. Try again.";

    public static string Undone(ulong number) =>
        $"transaction {number} was prepared, commit was decided, and it is rolled back: an administrator "
        + "did that (ROLLBACK PREPARED), or the database was restored from an older copy.";

    public static string UnknownDriver(string driver) =>
        $"{driver} enlisted in the transaction, and assisted mode supports only Npgsql: what it prepares does not "
        + "carry the transaction's name. Open its database through Ccr (managed mode).";

    public static string NotPrepared(int enlisted, int prepared, string found) =>
        $"{enlisted} connections are enlisted and the databases show {prepared} prepared branches ({found}): a branch "
        + "had failed and was committed as if nothing were wrong, or a database was used that Assist did not name. The "
        + "transaction is rolled back. Look for an exception that the application swallowed; name every database in "
        + "Assist.";

    public static string NothingPrepared(string database) =>
        $"{database} was named in Assist and shows no prepared branch: a branch there had failed, or the database was "
        + "not used. The transaction is rolled back. Pass to Assist only the databases that the scope writes to "
        + "(connections cannot be counted in this runtime).";

    public static string CannotVerify(string database, string why) =>
        $"{database} could not be asked whether its branches are prepared, so the transaction is rolled back. {why}";

    public static string Single(string database) =>
        $"A scope in assisted mode had only one connection, to {database}, which is still prepared and verified. If a "
        + "scope usually has one database, open it through Ccr: it then commits in one phase.";

    public static string WithoutCcr(string database) =>
        $"The TransactionScope has several connections that enlisted by themselves, one of them to {database}. Nothing "
        + "would recover their commit after a crash, so nothing was committed. Open them through Ccr (UseCcr or "
        + "OpenAsync), or call Assist directly after creating the scope. A connection that only reads can have "
        + $"Enlist=false instead. {ForTests}";

    public static string OwnWrite(string who, string database) =>
        $"{who} has written to {database} on a driver's own connection, which is not part of the transaction. A "
        + "rollback cannot undo that, so check the data. Get the connection from OpenAsync or UseCcr. If the write is "
        + "meant to commit on its own, put it in a TransactionScope with Suppress.";

    public static string OwnCommand(string who, string database, string[] functions) =>
        $"{who} may have written to {database}{(functions is [] ? "" : $" by {string.Join(" or ", functions)}")}, on a "
        + "driver's own connection, which is not part of the transaction. A rollback cannot undo that, so check the "
        + "data. Get the connection from OpenAsync or UseCcr. If the command may be repeated, put it in a "
        + "TransactionScope with Suppress.";

    public static string DriverUnseen(string driver) =>
        $"Ccr does not see the commands of {driver}, so it would miss a write outside a transaction. Update Ccr, or "
        + "use an earlier version of that driver. Do not turn off System.Diagnostics.ActivitySource.";

    private static string DriverAdvice(string? context, string? database) =>
        $"{DriverEnlisted}, and would prepare a branch that cannot be recovered, so nothing was committed. "
        + (context is null ? "" : $"The DbContext {context} lacks UseCcr. ")
        + $"Open {database ?? "that database"} through Ccr (UseCcr or OpenAsync), or with OpenNpgsql for a library "
        + "such as Hangfire. For a log or a cache, put Enlist=false into its connection string: the connection then "
        + "commits on its own, even if the transaction is rolled back.";
}
