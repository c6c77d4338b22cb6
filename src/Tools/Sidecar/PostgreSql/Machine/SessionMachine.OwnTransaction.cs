namespace Ccr.Sidecar;

/// <content>The driver's own transaction, which is a savepoint of the branch.</content>
internal sealed partial class SessionMachine
{
    private const string Save = "SAVEPOINT ccr_own", Release = "RELEASE ccr_own";
    private const string Undo = $"ROLLBACK TO ccr_own; {Release}", ReadOnly = "SET TRANSACTION READ ONLY";

    private Verdict RunOwn(SqlStatement statement, Sender sender)
    {
        if (statement.Kind == SqlKind.Rejected)
        {
            return RefuseInOrder(RejectedCode, statement.Text);
        }

        if (MustWait())
        {
            return Verdict.Wait;
        }

        if (statement.Kind == SqlKind.Commit && IsInOwnTransaction && HasFailed)
        {
            // PostgreSQL rolls back, and many drivers do not say so. The rest of the work must not commit without it.
            Violation ??= "The program has sent COMMIT after an error in its own transaction. To go on without that "
                + "work, send ROLLBACK.";
            statement = new(SqlKind.Rollback, "ROLLBACK");
        }

        // The server ends READ ONLY with the savepoint.
        string? sql = (statement.Kind, IsInOwnTransaction) switch
        {
            (SqlKind.Begin, false) => statement.IsReadOnly ? $"{Save}; {ReadOnly}" : Save,
            (SqlKind.Begin or SqlKind.SetTransaction, true) when statement.IsReadOnly => ReadOnly,
            (SqlKind.Commit, true) => Release,
            (SqlKind.Rollback, true) => Undo,
            _ => null,
        };
        if (sql is not null)
        {
            Send(new('Q', sender, Own: statement), sql + "\0");
            return Verdict.Drop;
        }

        if (!IsInOwnTransaction)
        {
            ToProgram.AddReport("WARNING", "25P01", $"{statement.Text} has no effect without the driver's own BEGIN.");
        }
        else if (statement.Kind == SqlKind.Begin)
        {
            ToProgram.AddReport("WARNING", "25001", "The driver's own transaction has already begun.");
        }

        CompleteOwn(statement, sender, hasFailed: false);
        return Verdict.Drop;
    }

    private void CompleteOwn(SqlStatement statement, Sender sender, bool hasFailed)
    {
        if (!hasFailed)
        {
            IsInOwnTransaction = statement.Kind == SqlKind.Begin
                || (statement.Kind == SqlKind.SetTransaction && IsInOwnTransaction);
            ToProgram.Add('C', statement.Text + "\0");
        }

        _skips = hasFailed && sender == Sender.OwnExecute;
        if (sender == Sender.OwnQuery)
        {
            AddReady();
        }
    }

    /// <summary>Outside its own transaction, a driver must see the status of autocommit.</summary>
    private void AddReady() => ToProgram.Add('Z', !IsInOwnTransaction ? "I" : HasFailed ? "E" : "T");
}
