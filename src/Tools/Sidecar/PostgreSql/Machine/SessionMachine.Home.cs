using System.Text;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// In the connection's own session all SQL passes unchanged. The machine only notes what has to follow the connection
/// into a transaction, as the server completes each statement.
/// </content>
internal sealed partial class SessionMachine
{
    /// <summary>The status that the connection's own session has last reported.</summary>
    private char _status = Backend.Idle;

    /// <summary>True if nothing happens until the program sends more.</summary>
    public bool AwaitsProgram => ToServer.Count == 0 && (!_holds || !AwaitsServer || _isCopying)
        && (!IsInScript || _isCopying);

    /// <summary>True if the server gets the statement.</summary>
    private bool Passes(SqlStatement statement) => IsHome ? statement.Kind != SqlKind.Join : statement.IsForServer;

    private Verdict QueryAtHome(string sql)
    {
        Queue<SqlStatement>? notes = SqlStatement.Each(sql, HasStandardStrings);
        if (notes is { Count: 1 } && notes.Peek() is { Kind: SqlKind.Join } join)
        {
            return QueryWithoutSession(join);
        }

        Request request = new(Frontend.Query, Sender.Program, Name: "") { Notes = notes };
        bool lacks = notes is not null
            && notes.Select(NameOfPrepared).OfType<string>()
                .Any(name => _statements[name] != _session.Statements[name]);
        if (lacks && MustWait())
        {
            return Verdict.Wait;
        }

        _exchange = default;
        if (!lacks)
        {
            return Pass(request);
        }

        Run(ProvideAndSend(), EndWithReady);
        return Verdict.Drop;

        IEnumerable<Step> ProvideAndSend()
        {
            foreach (SqlStatement one in notes!)
            {
                ProvideNamed(one);
            }

            yield return Ask();
            Send(request with { Sender = Sender.Part }, sql + "\0");
            yield return default;
        }
    }

    /// <summary>The server has completed a statement.</summary>
    private void NoteAtHome(SqlStatement statement)
    {
        (Home home, SqlEffects effects) = (_home!, EffectsOf(statement));
        foreach (SettingChange change in effects.Changes.Where(static one => one.IsLocal != true))
        {
            home.HasUnknownSetting |= change.Name is null;
            home.Changed.UnionWith(WithRole(change.Name ?? AnySetting).Where(SettingSql.Follows));
        }

        if (statement.Kind is SqlKind.ResetAll or SqlKind.DiscardAll)
        {
            home.Changed.UnionWith(
                _settings.Values.Keys.Where(name => _startup.Values.GetValueOrDefault(name) != _settings.Values[name]));
            home.HasUnknownSetting = false;
        }

        bool discards = statement.Kind == SqlKind.DiscardAll;
        home.Locks = effects.UnlocksAll || discards ? 0 : Math.Max(0, home.Locks + effects.Locks - effects.Unlocks);
        if (discards || statement.Kind is SqlKind.Prepare or SqlKind.Deallocate)
        {
            NotePrepared(discards ? new(SqlKind.Deallocate) : statement);
        }
    }

    /// <summary>Follows PREPARE and DEALLOCATE.</summary>
    private void NotePrepared(SqlStatement statement)
    {
        if (statement.Name is not { } name)
        {
            _statements.RemoveNamed();
            _session.Statements.RemoveNamed();
            return;
        }

        PreparedStatement? prepared = statement.Kind != SqlKind.Prepare ? null : new(
            SqlStatement.Plain with { Effects = statement.Effects }, Encoding.Latin1.GetBytes(statement.Text),
            isSql: true);
        _statements.Set(name, prepared);
        _session.Statements.Set(name, prepared);
    }
}
