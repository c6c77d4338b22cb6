using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>Rejects SQL of the application that would end the branch's transaction.</content>
internal sealed partial class XaBranch
{
    private static readonly Refusal OwnEnd = new(RefusalCode.WrongState,
        "The application's SQL would have ended the transaction, as COMMIT, ROLLBACK and an implicit commit do. It was "
        + "not executed, and the transaction can only be rolled back. Let Ccr commit and roll back. For a part of the "
        + "work, use BeginTransaction. To run such SQL outside, use TransactionScopeOption.Suppress.");

    /// <summary>Why the branch takes no further statement, or null.</summary>
    private Refusal? _rejection;

    /// <summary>
    /// Called before each statement. A rejection is final, because code that catches it would otherwise commit work
    /// that it has asked to roll back.
    /// </summary>
    /// <param name="statement">The application's command or batch; null for a statement of Ccr.</param>
    /// <param name="scanner">Reads the statement.</param>
    internal void ThrowIfEnds(object? statement, SqlScanner? scanner = null)
    {
        // The driver explains a closed connection itself.
        _rejection ??= (IsConnected ? TwoPhase?.CheckForEarlyEnd() : null)
            ?? (scanner is not null && Ends(statement, scanner) ? Of(OwnEnd) : null);
        if (_rejection is { } why)
        {
            Refuse(why);
            throw ErrorOf(why, cause: null);
        }
    }

    /// <summary>Rejects all further statements, and the commit. Returns the exception to throw.</summary>
    internal XaSessionEndedException Reject(Refusal why)
    {
        Refuse(_rejection ??= Of(why));
        return ErrorOf(_rejection, cause: null);
    }

    private bool Ends(object? statement, SqlScanner scanner)
    {
        if (statement is DbBatch batch)
        {
            return batch.BatchCommands.Any(one => Ends(one.CommandType, one.CommandText, scanner));
        }

        return statement is DbCommand command && Ends(command.CommandType, command.CommandText, scanner);
    }

    /// <summary>The text of any other type of command is a name.</summary>
    private bool Ends(CommandType type, string? text, SqlScanner scanner)
    {
        if (type != CommandType.Text || text is null)
        {
            return false;
        }

        SqlScript sql = new(text, scanner);
        _isGuarded = _isGuarded && !sql.Any(static statement => statement.Is("ROLLBACK"));
        return Local is { } session ? session.EndsTransaction(sql) : Where.Engine.EndsTransaction(sql);
    }
}
