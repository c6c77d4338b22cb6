using Ccr.Client;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The connections of a transaction take its session in turn: for one exchange, or from BEGIN to COMMIT. Held cursors
/// and advisory locks outlast a turn, so another connection waits where it would meet them.
/// </summary>
internal sealed class Turns(
    Stay stay, Pipeline pipeline, ConnectionSettings settings, RoutineWatch watch, PreparedStatements prepared,
    Cursors cursors, AdvisoryLocks locks)
{
    private SharedSession Session => stay.Session;

    /// <summary>Returns the statements that remove what another connection has left, and apply the settings.</summary>
    public List<string> Adopt()
    {
        cursors.CloseAbandoned();
        List<string> statements = [.. locks.ReleaseAbandoned()];
        (ConnectionSettings? last, Session.User) = (Session.User, settings);
        if (last != settings)
        {
            Session.Statements.Set("", PreparedStatement.Foreign);
            statements.AddRange(
                Session.Level.Satisfies(settings.DefaultLevel) ? [] : Session.BeginAgain(settings.DefaultLevel));
            statements.AddRange(last is null ? [] : Clean());
            statements.AddRange(settings.Apply());
        }

        return statements;
    }

    /// <summary>Does what DISCARD ALL does, which cannot run in the branch's transaction block.</summary>
    public IEnumerable<Step> Discard()
    {
        cursors.CloseAll();
        prepared.Table.RemoveNamed();
        settings.Current = stay.Driver.Startup;
        yield return pipeline.Ask([.. Clean(), .. settings.Apply()]);
        yield return new(locks.ReleaseAll());
    }

    /// <summary>Returns true if the statement has to wait for another connection.</summary>
    public bool IsBlocked(SqlStatement statement)
    {
        if (stay.BlockedBecause is not null)
        {
            cursors.CloseAbandoned();
        }

        stay.BlockedBecause = statement.IsPlain || !stay.HasTurn ? null : WhyBlocked(statement);
        return stay.BlockedBecause is not null;
    }

    /// <summary>Also removes what functions have left, and the value that lastval would return.</summary>
    private List<string> Clean()
    {
        watch.ForgetAll();
        List<string> statements = [.. SettingSql.Reset(Session.Defaults)];
        if (Session.HasSnapshot)
        {
            Session.Statements.RemoveNamed();
            statements.AddRange("DEALLOCATE ALL", "DISCARD SEQUENCES");
            statements.AddRange(Session.HeldCursors.Count == 0 ? ["CLOSE ALL"] : []);
        }

        return statements;
    }

    private string? WhyBlocked(SqlStatement statement) =>
        statement.Parts.Select(one => WhyBlocked(one.Statement)).FirstOrDefault(why => why is not null)
        ?? (prepared.EffectsOf(statement).NamesLock && locks.AreHeldByOther
                ? "Another connection of this transaction holds an advisory lock. Take locks on one connection."
            : statement.Kind is SqlKind.Declare or SqlKind.Fetch or SqlKind.CloseCursor
                && cursors.IsOfOther(statement.Name)
                ? "Another connection of this transaction has that cursor open. Give each cursor its own name."
            : null);
}
