using System.Data.Common;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <summary>
/// Gives each connection of a branch its own settings, although all share one session (docs/adr/0018). When the session
/// passes to another connection, the settings of the last one are read, and those of the next one are restored. Nothing
/// is sent while connections are open one at a time and name no setting.
/// </summary>
internal sealed class SharedSettings(XaBranch branch, SettingsSql sql)
{
    /// <summary>The branch's own connection. It takes the session as it is, and sets defaults for all.</summary>
    private readonly ConnectionSettings _managed = new();
    private readonly List<Values> _idle = [];
    private readonly List<Values> _sessions = [];

    private Values? _current;
    private Values? _applied;
    private ConnectionSettings? _last;
    private HashSet<string>? _changedByLast;
    private bool _isUsedDirectly;

    /// <summary>What a new session begins with, for all settings that are tracked.</summary>
    private Values Initial => field ??= [];

    /// <summary>True if the session may have begun with other values than the server's defaults.</summary>
    private bool HasOtherDefaults =>
        _isUsedDirectly || !sql.CanReset || ConnectionTarget.HasInitializer(branch.Where.Source);

    /// <summary>Like the driver, it reuses the session of a connection that was closed in this transaction.</summary>
    public void Open(ConnectionSettings connection)
    {
        lock (_idle)
        {
            if (connection.Session is { } own && _idle.Remove(own))
            {
                return;
            }

            if (_idle is [.., Values latest])
            {
                _idle.Remove(connection.Session = latest);
            }
            else
            {
                _sessions.Add(connection.Session = []);
            }
        }
    }

    public void Close(ConnectionSettings connection)
    {
        lock (_idle)
        {
            _idle.Add(connection.Session!);
        }
    }

    /// <summary>A library gets the session, and its statements are not seen.</summary>
    public void Lend() => _isUsedDirectly = true;

    /// <summary>Called in a statement's turn, before it is executed.</summary>
    public ValueTask<bool> ApplyAsync(object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancel)
    {
        ConnectionSettings next = owner?.Settings ?? _managed;
        List<string>? changes = ChangesOf(statement);
        _current ??= next.Session;
        if ((next != _managed && next.Session != _current)
            || (next != _last && (_changedByLast is not null || _applied is not null))
            || (next != _managed && changes is not null && HasOtherDefaults && !changes.All(Initial.ContainsKey)))
        {
            return SwitchAsync(next, changes, statement, new SettingsSession(branch.Connection.Inner, blocks, cancel));
        }

        Executes(next, changes);
        return default;
    }

    private List<string>? ChangesOf(object? statement)
    {
        List<string>? changes = null;
        if (statement is DbCommand command)
        {
            sql.FindChanges(command.CommandText ?? "", command.Parameters, ref changes);
        }
        else if (statement is DbBatch batch)
        {
            foreach (DbBatchCommand part in batch.BatchCommands)
            {
                sql.FindChanges(part.CommandText ?? "", part.Parameters, ref changes);
            }
        }

        return changes;
    }

    private void Executes(ConnectionSettings connection, List<string>? changes)
    {
        _last = connection;
        _isUsedDirectly |= connection == _managed;
        if (changes is not null)
        {
            (_changedByLast ??= []).UnionWith(changes);
        }
    }

    private async ValueTask<bool> SwitchAsync(
        ConnectionSettings next, List<string>? changes, object? statement, SettingsSession session)
    {
        if (statement is DbCommand { CommandText: { } text }
            && text.TrimStart().StartsWith("ROLLBACK", StringComparison.OrdinalIgnoreCase)
            && !text.TrimEnd().TrimEnd(';').Contains(';', StringComparison.Ordinal))
        {
            _last = _applied is null ? _last : null; // it may bring back the values of any connection
            return false; // after an error, the session accepts no other statement
        }

        string[] indirect = await sql.IndirectAsync(branch.Where, session).ConfigureAwait(false);
        string[] names = [.. Initial.Keys.Union(indirect).Union(_changedByLast ?? []).Union(changes ?? [])];
        Values actual = await ReadAsync(session, names).ConfigureAwait(false);
        Record(actual);

        Values values = next.Session ?? actual;
        Values wanted = names.ToDictionary(name => name, name =>
            next.Own.TryGetValue(name, out object? value) || values.TryGetValue(name, out value)
                ? value
                : Initial[name]);
        (_last, _changedByLast, _applied) = (null, null, actual); // after a failure, the values are nobody's
        if (Array.FindAll(names, name => !Equals(wanted[name], actual[name])) is [_, ..] different)
        {
            await sql.WriteAsync(session, different, wanted).ConfigureAwait(false);
            _applied = different.Any(name => wanted[name] is null)
                ? await ReadAsync(session, names).ConfigureAwait(false)
                : wanted;
        }

        _current = next.Session ?? _current;
        Executes(next, changes);
        return true;
    }

    private async Task<Values> ReadAsync(SettingsSession session, string[] names) =>
        names is [] ? [] : names.Zip(await sql.ReadAsync(session, names).ConfigureAwait(false)).ToDictionary();

    /// <summary>Stores the values that the last connection has left in the session.</summary>
    private void Record(Values actual)
    {
        foreach ((string name, object? value) in actual)
        {
            bool isChanged = _changedByLast?.Contains(name) == true
                || (_applied is not null && _applied.TryGetValue(name, out object? before) && !Equals(before, value));
            bool isNew = Initial.TryAdd(name, HasOtherDefaults && !isChanged ? value : null);
            if (_last is null)
            {
                continue;
            }

            if (isChanged)
            {
                _last.Own[name] = value;
            }

            if (_last == _managed && isChanged)
            {
                Initial[name] = value;
                lock (_idle)
                {
                    _sessions.ForEach(other => other.Remove(name));
                }
            }
            else if (_last != _managed || isNew)
            {
                _current?[name] = value;
            }
        }
    }
}
