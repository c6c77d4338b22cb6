using System.Data;
using Ccr.Client;

namespace Ccr.Sidecar;

/// <content>
/// A branch begins before the sidecar can know the level that a program asks for. A savepoint cannot have a level of
/// its own, so a branch that has done nothing yet begins again.
/// </content>
internal sealed partial class SessionMachine
{
    private static readonly SqlStatement ReadOnlySession = SqlStatement.Reject(
        SqlStatement.EndsTransaction, "A whole connection cannot be read-only in a transaction. Use BEGIN READ ONLY.");

    /// <summary>The level that the connection's settings ask for.</summary>
    private IsolationLevel DefaultLevel =>
        SettingReader.LevelOf(_settings.Values.GetValueOrDefault("default_transaction_isolation"));

    /// <summary>Rejects what the server would accept, and ignore for the running transaction.</summary>
    private SqlStatement? RejectionOfDefaults() =>
        SettingReader.IsOn(_settings.Values.GetValueOrDefault("default_transaction_read_only"))
            ? ReadOnlySession
            : RejectionOf(DefaultLevel);

    private SqlStatement? RejectionOf(IsolationLevel asked) =>
        _session.Level.Satisfies(asked) || !(_session.HasBegun || _own.IsNested || !_settings.Locals.IsEmpty)
            ? null
            : SqlStatement.Reject(
                SqlStatement.EndsTransaction,
                $"The transaction has already worked in this database at the isolation level {_session.Level}, and "
                + $"cannot change to {asked}. Ask for the level before its first statement there.");

    private IEnumerable<Step> RaiseLevel(IsolationLevel asked)
    {
        if (RejectionOf(asked) is { } rejected)
        {
            yield return Reject(rejected.Code, rejected.Text);
        }

        if (!_session.Level.Satisfies(asked))
        {
            string[] own = _own.IsOpen ? Opening : [];
            yield return Ask([.. _session.BeginAgain(asked), .. ApplySettings(), .. own]);
            if (_own.IsOpen)
            {
                _own.AtBegin = _settings;
            }
        }
    }
}
