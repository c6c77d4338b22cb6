using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Databases.Branches.Application;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <content>
/// Whether the work has written. The server knows that only of the whole branch, which the requests of a service share,
/// and a one-phase database does not tell. So the text of each statement is looked at first.
/// </content>
internal sealed partial class XaBranch
{
    private Writes? _writes;

    /// <summary>Called before a statement of the application. Null stands for a lent connection's.</summary>
    internal void NoteStatement(SqlScript? statement, bool callsRoutine)
    {
        if (Request is null && TwoPhase is not null)
        {
            return;
        }

        Writes writes = _writes = WritesOf(Request);
        if (writes.AreOutsideRun || (writes.AreAny && IsInRun()))
        {
            return;
        }

        writes.AreAny |= callsRoutine;
        if (statement is not { } sql || SqlVerbs.Writes(sql) != false)
        {
            (writes.AreAny, writes.AreOutsideRun) = (true, !IsInRun());
        }
        else if (SqlFunctions.UnknownIn(sql) is [_, ..] functions && !IsInRun())
        {
            writes.Functions.UnionWith(functions);
        }

        static bool IsInRun() => TransactionContext.Locate() is WorkPlace.HandlerRun;
    }

    /// <summary>A handler that rolls its own transaction back has left no half of its work.</summary>
    internal void NoteSavepoint(string verb, string name)
    {
        if (Request is null)
        {
            return;
        }

        Writes writes = _writes = WritesOf(Request);
        if (verb == "SAVEPOINT")
        {
            writes.WereOutsideRunAt[name] = writes.AreOutsideRun;
        }
        else if (verb == "ROLLBACK TO SAVEPOINT")
        {
            writes.AreOutsideRun &= writes.WereOutsideRunAt.GetValueOrDefault(name, true);
        }
        else
        {
            writes.WereOutsideRunAt.Remove(name);
        }
    }

    async ValueTask<bool> ISessionBranch.HasWrittenAsync(TransactionContext.Subordinate? request, bool isOutsideRun)
    {
        Writes writes = WritesOf(request);
        bool mayHaveWritten = writes.AreOutsideRun || (writes.AreAny && !isOutsideRun)
            || (request is null && TwoPhase is not null)
            || (Where.UseDriverCommands && Request == request && !(isOutsideRun && request!.HasRun));
        try
        {
            return !IsReadOnly
                && (mayHaveWritten || await OwnFunctions.MayWriteAsync(Where, writes.Functions).ConfigureAwait(false))
                && await Connection.Statements.RunAsync(
                    this, static (branch, cancel) => branch.HasChangedAsync(cancel).AsTask(), Connection, by: null,
                    CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return true; // a reader is still open, or the branch has ended
        }
    }

    private Writes WritesOf(TransactionContext.Subordinate? request) =>
        _writes is { } last && last.Request == request ? last : new(request);

    /// <summary>The statements that may have written, of one request or of the root.</summary>
    private sealed record Writes(TransactionContext.Subordinate? Request)
    {
        public bool AreAny { get; set; }

        public bool AreOutsideRun { get; set; }

        /// <summary>The value of <see cref="AreOutsideRun"/> at each savepoint.</summary>
        public Dictionary<string, bool> WereOutsideRunAt => field ??= [];

        /// <summary>The functions that queries have called outside RunAsync.</summary>
        public HashSet<string> Functions => field ??= [];
    }
}
