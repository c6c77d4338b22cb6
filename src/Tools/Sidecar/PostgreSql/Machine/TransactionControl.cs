using System.Data;
using Ccr.Client;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// Runs BEGIN, SET TRANSACTION, COMMIT and ROLLBACK, which the server never gets. A branch begins before the sidecar
/// can know the level that a program asks for. A savepoint cannot have a level of its own, so a branch that has done
/// nothing yet begins again.
/// </summary>
internal sealed class TransactionControl(
    Stay stay, Pipeline pipeline, Scripts scripts, ConnectionSettings settings, OwnTransaction own)
{
    public static readonly SqlStatement ReadOnlySession = SqlStatement.Reject(
        SqlStatement.EndsTransaction, "A whole connection cannot be read-only in a transaction. Use BEGIN READ ONLY.");

    /// <summary>Rejects what the server would accept, and ignore for the running transaction.</summary>
    public SqlStatement? RejectionOfDefaults() =>
        settings.AreReadOnly && !stay.Driver.Start.IsOfReplica ? ReadOnlySession : RejectionOf(settings.DefaultLevel);

    /// <summary>Outside BEGIN, a savepoint could undo the work of other connections.</summary>
    public SqlStatement? RejectionOfSavepoint(SqlStatement statement) =>
        statement.Kind is SqlKind.Savepoint or SqlKind.Release or SqlKind.RollbackTo && !own.IsExplicit
            ? SqlStatement.Reject("25P01", "A savepoint can only be used after the driver's own BEGIN.")
            : null;

    public IEnumerable<Step> Run(SqlStatement statement)
    {
        if (statement.Kind == SqlKind.Commit && own.IsExplicit && pipeline.HasFailed)
        {
            // PostgreSQL rolls back, and many drivers do not say so. The rest of the work must not commit without it.
            stay.Violation ??= "The program has sent COMMIT after an error in its own transaction. To go on without "
                + "that work, send ROLLBACK.";
            statement = statement with { Kind = SqlKind.Rollback, Text = "ROLLBACK" };
        }

        yield return new(RaiseLevel(statement.Level));
        switch (statement.Kind, own.IsExplicit)
        {
            case (SqlKind.Begin, false):
                yield return new(own.Begin(statement.IsReadOnly));
                break;
            case (SqlKind.Begin or SqlKind.SetTransaction, true):
                Warn(statement.Kind == SqlKind.Begin, "25001", "The driver's own transaction has already begun.");
                yield return statement.IsReadOnly ? own.MakeReadOnly() : default;
                break;
            case (SqlKind.Commit or SqlKind.Rollback, false) when statement.Chains:
                yield return Raise("25P01", $"{statement.Text} AND CHAIN can only be used in transaction blocks");
                break;
            case (SqlKind.Commit or SqlKind.Rollback, _) when own.IsOpen:
                Warn(!own.IsExplicit, "25P01", "There is no transaction in progress.");
                yield return new(End(statement));
                break;
            default:
                Warn(true, "25P01", $"{statement.Text} has no effect without the driver's own BEGIN.");
                break;
        }

        stay.ToProgram.Add(Backend.CommandComplete, statement.Text + "\0");
    }

    /// <summary>The connection's settings have changed.</summary>
    public IEnumerable<Step> ApplyDefaults()
    {
        yield return scripts.Reject(RejectionOfDefaults());
        yield return new(RaiseLevel(settings.DefaultLevel));
    }

    /// <summary>Lets the server fail the statement, so that the error has its usual consequences.</summary>
    private Step Raise(string code, string why)
    {
        own.BeginImplicit();
        stay.Session.HasSnapshot = true;
        return pipeline.Ask($"DO $$BEGIN RAISE SQLSTATE '{code}' USING MESSAGE = {SettingSql.Literal(why)}; END$$");
    }

    private IEnumerable<Step> End(SqlStatement statement)
    {
        bool isReadOnly = own.IsReadOnly;
        yield return new(statement.Kind == SqlKind.Commit ? own.Commit() : own.RollBack());
        pipeline.HasExecuted = false;
        pipeline.HasGoneOn |= statement.Kind == SqlKind.Commit;
        if (statement.Chains)
        {
            yield return new(own.Begin(isReadOnly));
        }
    }

    private void Warn(bool applies, string code, string text)
    {
        if (applies)
        {
            stay.ToProgram.AddReport("WARNING", code, text);
        }
    }

    private SqlStatement? RejectionOf(IsolationLevel asked) => stay.Session.Level.Satisfies(asked)
        || !(stay.Session.HasBegun || own.Savepoints.IsNested || !settings.Current.Locals.IsEmpty)
            ? null
            : SqlStatement.Reject(
                SqlStatement.EndsTransaction,
                $"The transaction has already worked in this database at the isolation level {stay.Session.Level}, and "
                + $"cannot change to {asked}. Ask for the level before its first statement there.");

    private IEnumerable<Step> RaiseLevel(IsolationLevel asked)
    {
        yield return scripts.Reject(RejectionOf(asked));
        if (!stay.Session.Level.Satisfies(asked))
        {
            yield return pipeline.Ask(
                [.. stay.Session.BeginAgain(asked), .. settings.Apply(), .. own.IsOpen ? own.Opening : []]);
            if (own.IsOpen)
            {
                own.Savepoints.AtBegin = settings.Current;
            }
        }
    }
}
