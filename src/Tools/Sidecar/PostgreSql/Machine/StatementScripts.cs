using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The scripts for a Query or an Execute in a branch that the sidecar cannot just pass on.</summary>
internal sealed class StatementScripts(
    Stay stay, Pipeline pipeline, Scripts scripts, ConnectionSettings settings, RoutineWatch watch,
    PreparedStatements prepared, Cursors cursors, AdvisoryLocks locks, OwnTransaction own, TransactionControl control,
    Turns turns)
{
    /// <summary>Sends a query in parts. That changes nothing, because the session is in a transaction block.</summary>
    public IEnumerable<Step> RunQuery(string sql, SqlStatement whole)
    {
        IReadOnlyList<(int Start, SqlStatement Statement)> parts = whole.Parts is [] ? [(0, whole)] : whole.Parts;
        ReportedParameters now = stay.Driver.Parameters;
        (bool hadStandardStrings, string? encoding) = (now.HasStandardStrings, now.ClientEncoding);
        for (int index = 0; index < parts.Count; index++)
        {
            (int start, SqlStatement statement) = parts[index];
            string text = sql[start..(index + 1 < parts.Count ? parts[index + 1].Start : sql.Length)];
            if ((hadStandardStrings != now.HasStandardStrings && text.Contains('\\', StringComparison.Ordinal))
                || (encoding != now.ClientEncoding && !Ascii.IsValid(text)))
            {
                yield return scripts.Reject(
                    SqlStatement.NotSupported,
                    "Set client_encoding and standard_conforming_strings in a query of their own.");
            }

            Request request = new(Frontend.Query, Sender.Part, Name: "") { IsWork = statement.IsWork };
            yield return new(Perform(statement, isAlone: parts.Count == 1, () => pipeline.Send(request, text + "\0")));
        }

        yield return own.EndImplicit();
    }

    public IEnumerable<Step> RunPortal(byte[] execute, SqlStatement statement) =>
        Perform(statement, isAlone: true, () =>
        {
            pipeline.Expect(new(Frontend.Execute, Sender.Program) { IsWork = statement.IsWork });
            pipeline.ToServer.Write(execute);
            pipeline.MustWait();
            pipeline.HasExecuted |= statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Execute;
        });

    /// <param name="statement">One statement, or several plain ones.</param>
    /// <param name="isAlone">False if its query has other statements.</param>
    /// <param name="send">Sends it to the server.</param>
    private IEnumerable<Step> Perform(SqlStatement statement, bool isAlone, Action send) => statement.Kind switch
    {
        SqlKind.DiscardAll => DiscardAll(statement),
        SqlKind.Join => RejectJoin(),
        _ => statement.IsForServer ? PerformAtServer(statement, isAlone, send) : control.Run(statement),
    };

    private IEnumerable<Step> DiscardAll(SqlStatement statement)
    {
        // After BEGIN, the server rejects it.
        yield return own.IsExplicit ? pipeline.Ask(statement.Text) : new(turns.Discard());
        stay.ToProgram.Add(Backend.CommandComplete, statement.Text + "\0");
    }

    private IEnumerable<Step> RejectJoin()
    {
        yield return scripts.Reject(
            SqlStatement.NotSupported, "Only a connection with an ordinary user can set ccr_transaction.");
    }

    private IEnumerable<Step> PerformAtServer(SqlStatement statement, bool isAlone, Action send)
    {
        if (PreparedStatements.NameOf(statement) is not null)
        {
            own.BeginImplicit();
            prepared.ProvideNamed(statement);
            yield return pipeline.Ask();
        }

        statement = prepared.MeaningOf(statement);
        SqlEffects effects = prepared.EffectsOf(statement);
        yield return new(Admit(statement, effects));
        if (statement.Kind == SqlKind.Set && effects.Changes is [{ IsLocal: true }] && isAlone
            && !own.IsExplicit && !pipeline.HasExecuted && !pipeline.HasFailed)
        {
            stay.ToProgram.AddReport("WARNING", "25P01", "SET LOCAL can only be used in transaction blocks");
        }

        List<SettingEffects> setters = watch.SettersOf(statement);
        own.Note(statement);
        watch.Prepare(statement, setters);
        send();
        yield return default;
        NoteNames(statement, isAlone);
        yield return new(NoteSettings(statement, effects, setters));
        yield return new(locks.Note(statement, effects));
    }

    /// <summary>Rejects the statement, or does what must precede it.</summary>
    private IEnumerable<Step> Admit(SqlStatement statement, SqlEffects effects)
    {
        yield return scripts.Reject(!statement.IsForServer ? SqlStatement.Ending
            : control.RejectionOfSavepoint(statement) ?? ConnectionSettings.RejectionOf(effects)
                ?? locks.RejectionOf(effects));
        stay.Session.Note(statement);
        stay.Session.HasLocks |= effects.Locks > 0;
        yield return effects.Unlocks > 0 || effects.UnlocksAll ? locks.Keep() : default;
        if (watch.NeedsCatalog(statement))
        {
            own.BeginImplicit();
            yield return watch.ReadCatalog(statement);
        }

        if (locks.MayMeetOwn(effects))
        {
            own.BeginImplicit();
            yield return new(locks.RejectOwn(effects));
        }
    }

    private IEnumerable<Step> NoteSettings(SqlStatement statement, SqlEffects effects, List<SettingEffects> setters)
    {
        yield return new(settings.Note(statement, effects));
        if (statement.Kind is SqlKind.ResetAll or SqlKind.RollbackTo)
        {
            watch.ForgetAll();
        }

        // A local setting whose name is computed needs no watch, because its transaction ends with a reset of all.
        watch.Forget(effects.Changes.SelectMany(one => one.Name is { } name ? SettingSql.WithRole(name) : watch.Names));
        if (setters is not [])
        {
            watch.Check(Sender.Own, setters);
            yield return pipeline.Ask();
        }

        if (setters is not [] || effects.Changes.Any(static one => one is { IsLocal: false, IsReset: false }))
        {
            yield return new(control.ApplyDefaults());
        }
    }

    /// <summary>Follows a statement that has changed a savepoint, a statement, a cursor or a constraint.</summary>
    private void NoteNames(SqlStatement statement, bool isAlone)
    {
        switch (statement.Kind, statement.Name)
        {
            case (SqlKind.Savepoint or SqlKind.Release or SqlKind.RollbackTo, string name):
                settings.Current = own.Savepoints.Note(statement.Kind, name, settings.Current);
                break;
            case (SqlKind.Prepare or SqlKind.Deallocate, _):
                prepared.Note(statement);
                break;
            case (SqlKind.Declare, string name):
                // A server has no cursor outside BEGIN. The sidecar keeps such a one as if it were held.
                cursors.Note(name, statement.IsHeld || (isAlone && !own.IsExplicit));
                break;
            case (SqlKind.CloseCursor, var name):
                cursors.Forget(name);
                break;
            case (SqlKind.SetConstraints, _):
                stay.Session.Constraints.Note(statement, own.IsExplicit);
                break;
        }
    }
}
