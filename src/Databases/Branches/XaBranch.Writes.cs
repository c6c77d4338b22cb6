using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <content>
/// Whether a service's request has written. The server knows that only of the whole branch, which earlier requests
/// share. So the text of each statement is looked at first.
/// </content>
internal sealed partial class XaBranch
{
    private TransactionContext.Subordinate? _mayHaveWritten;

    /// <summary>Called before a statement of the application. Null stands for a lent connection's.</summary>
    internal void NoteStatement(SqlScript? statement, bool callsRoutine)
    {
        if (Request is { } request && request != _mayHaveWritten && (callsRoutine
            || statement is not { } sql || SqlVerbs.Writes(sql) != false))
        {
            _mayHaveWritten = request;
        }
    }

    async ValueTask<bool> ISessionBranch.HasWrittenAsync(TransactionContext.Subordinate request)
    {
        try
        {
            return (Where.UseDriverCommands ? Request : _mayHaveWritten) == request && !IsReadOnly
                && await Connection.Statements.RunAsync(
                    this, static (branch, cancel) => branch.HasChangedAsync(cancel).AsTask(), Connection, by: null,
                    CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return true; // a reader is still open, or the branch has ended
        }
    }
}
