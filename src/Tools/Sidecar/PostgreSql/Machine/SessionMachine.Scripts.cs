using System.Text;

namespace Ccr.Sidecar;

/// <content>
/// A script runs a statement that is not plain, together with the sidecar's own statements around it. It is an iterator
/// that goes on whenever the server has answered. An error ends it. The program's next message waits for that end.
/// </content>
internal sealed partial class SessionMachine
{
    /// <summary>The sidecar's statement and portal. A Query would destroy the program's unnamed ones.</summary>
    private const string OwnName = "ccr_own";

    private readonly Stack<IEnumerator<Step>> _script = [];

    /// <summary>The first column of the rows of the sidecar's last statements.</summary>
    private readonly List<string?> _rows = [];

    /// <summary>Gets true if the script has failed.</summary>
    private Action<bool>? _endScript;

    private bool _hasScriptFailed;

    private bool IsInScript => _endScript is not null;

    private void Run(IEnumerable<Step> script, Action<bool> end)
    {
        _script.Push(script.GetEnumerator());
        (_endScript, _hasScriptFailed) = (end, false);
    }

    /// <summary>Returns true if the script waits for the server.</summary>
    private bool ContinueScript()
    {
        while (_endScript is { } end && !AwaitsServer)
        {
            if (_hasScriptFailed || !_script.TryPeek(out IEnumerator<Step>? innermost))
            {
                _script.Clear();
                _endScript = null;
                end(_hasScriptFailed);
            }
            else if (!innermost.MoveNext())
            {
                _script.Pop();
            }
            else if (innermost.Current.Inner is { } inner)
            {
                _script.Push(inner.GetEnumerator());
            }
        }

        return IsInScript;
    }

    private void EndWithReady(bool hasFailed)
    {
        (_skips, _exchange) = (false, default);
        AddReady();
    }

    /// <summary>Runs statements of the sidecar in one round trip. Their rows are then in <see cref="_rows"/>.</summary>
    private Step Ask(params IEnumerable<string> statements) => Ask(Sender.Own, statements);

    private Step Ask(Sender sender, IEnumerable<string> statements)
    {
        _rows.Clear();
        foreach (string sql in statements)
        {
            AddStatement(sql, new(Frontend.Execute, sender));
        }

        if (AwaitsServer && !_isSynced)
        {
            CloseOwn(sender);
            Send(new(Frontend.Sync, sender));
        }

        return default;
    }

    /// <summary>Sends statements of the sidecar in the program's exchange, which then brings their responses.</summary>
    private void Post(Sender sender, IEnumerable<string> statements)
    {
        foreach (string sql in statements)
        {
            AddStatement(sql, new(Frontend.Execute, sender));
        }

        CloseOwn(sender);
    }

    /// <summary>The statement before may have failed, and left its names behind.</summary>
    private void AddStatement(string sql, Request execute)
    {
        CloseOwn(execute.Sender);
        Send(new(Frontend.Parse, execute.Sender), $"{OwnName}\0{sql}\0\0\0");
        Send(new(Frontend.Bind, execute.Sender), $"{OwnName}\0{OwnName}\0\0\0\0\0\0\0");
        Send(execute, $"{OwnName}\0\0\0\0\0");
    }

    private void CloseOwn(Sender sender)
    {
        Send(new(Frontend.Close, sender), $"{Frontend.Portal}{OwnName}\0");
        Send(new(Frontend.Close, sender), $"{Frontend.Statement}{OwnName}\0");
    }

    /// <summary>Fails the script's statement, and the transaction.</summary>
    private Step Reject(string code, string why)
    {
        ToProgram.AddReport("ERROR", code, why);
        Refuse(code, why);
        _hasScriptFailed = _skips = true;
        return default;
    }

    /// <summary>Sends a query in parts. That changes nothing, because the session is in a transaction block.</summary>
    private IEnumerable<Step> RunQuery(string sql, SqlStatement whole)
    {
        IReadOnlyList<(int Start, SqlStatement Statement)> parts = whole.Parts is [] ? [(0, whole)] : whole.Parts;
        (bool hadStandardStrings, string? encoding) = (HasStandardStrings, ClientEncoding);
        for (int index = 0; index < parts.Count; index++)
        {
            (int start, SqlStatement statement) = parts[index];
            string text = sql[start..(index + 1 < parts.Count ? parts[index + 1].Start : sql.Length)];
            if ((hadStandardStrings != HasStandardStrings && text.Contains('\\', StringComparison.Ordinal))
                || (encoding != ClientEncoding && !Ascii.IsValid(text)))
            {
                yield return Reject(
                    SqlStatement.NotSupported,
                    "Set client_encoding and standard_conforming_strings in a query of their own.");
            }

            Request request = new(Frontend.Query, Sender.Part, Name: "") { IsWork = statement.IsWork };
            yield return new(Perform(statement, isAlone: parts.Count == 1, () => Send(request, text + "\0")));
        }

        if (MustEndImplicitTransaction)
        {
            yield return new(CommitOwn());
        }
    }

    private IEnumerable<Step> RunPortal(byte[] execute, SqlStatement statement) =>
        Perform(statement, isAlone: true, () =>
        {
            Expect(new(Frontend.Execute, Sender.Program) { IsWork = statement.IsWork });
            ToServer.Write(execute);
            MustWait();
            _exchange.HasExecuted |= statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Execute;
        });

    /// <param name="statement">One statement, or several plain ones.</param>
    /// <param name="isAlone">False if its query has other statements.</param>
    /// <param name="send">Sends it to the server.</param>
    private IEnumerable<Step> Perform(SqlStatement statement, bool isAlone, Action send)
    {
        if (!statement.IsForServer)
        {
            yield return new(RunOwn(statement));
            yield break;
        }

        if (NameOfPrepared(statement) is not null)
        {
            BeginImplicit();
            ProvideNamed(statement);
            yield return Ask();
        }

        statement = MeaningOf(statement);
        SqlEffects effects = EffectsOf(statement);
        if ((statement.IsForServer ? RejectionOfSavepoint(statement) ?? RejectionOf(effects) : SqlStatement.Ending)
            is { } rejected)
        {
            yield return Reject(rejected.Code, rejected.Text);
        }

        _session.Note(statement);
        _session.HasLocks |= effects.Locks > 0;
        yield return effects.Unlocks > 0 || effects.UnlocksAll ? KeepLocks() : default;
        if (statement.Kind == SqlKind.Set && effects.Changes is [{ IsLocal: true }] && isAlone
            && !IsInOwnTransaction && !_exchange.HasExecuted && !HasFailed)
        {
            ToProgram.AddReport("WARNING", "25P01", "SET LOCAL can only be used in transaction blocks");
        }

        BeginImplicit();
        send();
        yield return default;
        NoteNames(statement, isAlone);
        yield return new(NoteSettings(statement, effects));
        yield return new(NoteLocks(statement, effects));
    }

    /// <summary>EXECUTE means what its prepared statement does.</summary>
    private SqlStatement MeaningOf(SqlStatement statement) =>
        statement.Kind == SqlKind.Execute && _statements[statement.Name!] is { Meaning.IsPlain: false } prepared
            ? prepared.Meaning
            : statement;

    /// <summary>PREPARE only stores its calls.</summary>
    private SqlEffects EffectsOf(SqlStatement statement) =>
        statement.Kind == SqlKind.Prepare ? SqlEffects.None : MeaningOf(statement).Effects;

    /// <summary>Follows a statement that has created or removed a savepoint, a statement or a cursor.</summary>
    private void NoteNames(SqlStatement statement, bool isAlone)
    {
        switch (statement.Kind, statement.Name)
        {
            case (SqlKind.Savepoint or SqlKind.Release or SqlKind.RollbackTo, string name):
                _settings = _own.Note(statement.Kind, name, _settings);
                break;
            case (SqlKind.Prepare or SqlKind.Deallocate, _):
                NotePrepared(statement);
                break;
            case (SqlKind.Declare, string name):
                // A server has no cursor outside BEGIN. The sidecar keeps such a one as if it were held.
                NoteCursor(name, statement.IsHeld || (isAlone && !IsInOwnTransaction));
                break;
            case (SqlKind.CloseCursor, var name):
                ForgetCursor(name);
                break;
        }
    }

    /// <param name="Inner">A script to run first. Without one, the step waits for the server's responses.</param>
    private readonly record struct Step(IEnumerable<Step>? Inner);
}
