using Ccr.Databases.Contracts.Scanning;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <summary>
/// Gives each connection of a branch its own settings, although all share one session (docs/internals/adr/0018). When
/// the session passes to another connection, the settings of the last one are read, and those of the next one are
/// restored. Nothing is sent while connections are open one at a time and name no setting.
/// </summary>
internal sealed partial class SharedSettings(XaBranch branch, SettingsSql sql)
{
    /// <summary>The branch's own connection. It takes the session as it is, and sets defaults for all.</summary>
    private readonly ConnectionSettings _managed = new();
    private List<Values>? _idle;
    private InheritedSettings? _inherited;
    private BorrowedSettings? _borrowed;
    private Values? _current;
    private Values? _applied;
    private ConnectionSettings? _last;
    private SettingEffects? _lastEffects;
    private bool _isUsedDirectly;

    /// <summary>The sessions of closed connections. The lock on this list also guards <see cref="Sessions"/>.</summary>
    private List<Values> Idle => LazyInitializer.EnsureInitialized(ref _idle, static () => []);

    private List<Values> Sessions => field ??= [];

    /// <summary>The settings that a connection has changed for itself alone.</summary>
    private HashSet<string> SetByConnections => field ??= [];

    /// <summary>What a new session begins with, for all settings that are tracked.</summary>
    private Values Initial => field ??= [];

    /// <summary>True if the application may have given the session other values than the server's defaults.</summary>
    private bool HasOwnDefaults => _isUsedDirectly || DriverInternals.HasInitializer(branch.Where.Source);

    private bool HasOtherDefaults => !sql.CanReset || HasOwnDefaults;

    /// <param name="branch">The branch.</param>
    /// <param name="sql">The statements of the branch's engine.</param>
    /// <param name="isUsedDirectly">The branch's own connection has executed statements, none with an effect.</param>
    public static SharedSettings Of(XaBranch branch, SettingsSql sql, bool isUsedDirectly)
    {
        SharedSettings settings = new(branch, sql);
        if (isUsedDirectly)
        {
            settings.Executes(settings._managed, effects: null);
        }

        return settings;
    }

    /// <summary>
    /// Gives a connection its session. Like the driver, this reuses the session of a connection that was closed in this
    /// transaction.
    /// </summary>
    public void Open(ConnectionSettings connection)
    {
        lock (Idle)
        {
            if (connection.Session is not { } own || !Idle.Remove(own))
            {
                if (Idle is [.., Values latest])
                {
                    Idle.Remove(connection.Session = latest);
                }
                else
                {
                    Sessions.Add(connection.Session = []);
                }
            }

            connection.IsOpen = true;
            _borrowed?.Opens(connection.Session!);
        }
    }

    public void Close(ConnectionSettings connection)
    {
        lock (Idle)
        {
            connection.IsOpen = false;
            Idle.Add(connection.Session!);
        }
    }

    /// <summary>
    /// Applies a connection's settings before its statement runs. The statement has exclusive use of the session.
    /// </summary>
    public ValueTask<bool> ApplyAsync(
        SqlScript statement, SettingEffects? effects, IStatementOwner? owner, bool blocks, CancellationToken cancel)
    {
        ConnectionSettings next = owner?.Settings ?? _managed;
        _current ??= next.Session;
        bool isTracking = _lastEffects is { Names.Count: > 0 } || _applied is not null;
        bool isCertain = (next != _managed && next.Session != _current)
            || (next != _last && isTracking)
            || (_borrowed is { } borrowed && (borrowed.MayHaveChanged || borrowed.NextSession is not null)
                && (next != _managed || isTracking))
            || (next != _managed && effects is { Names.Count: > 0 } && HasOtherDefaults
                && !effects.Names.All(Initial.ContainsKey));
        if (!isCertain && (next == _last || _lastEffects is null)
            && !(next != _managed && effects is { Calls.Count: > 0 } && HasOwnDefaults))
        {
            Executes(next, effects);
            return default;
        }

        if (statement.IsOnly("ROLLBACK"))
        {
            RollsBack();
            return default; // after an error, the session accepts no other statement
        }

        return SwitchAsync(next, effects, isCertain, SessionOf(blocks, cancel));
    }

    /// <summary>A rollback to a savepoint may bring back the values of any connection.</summary>
    public void RollsBack() => _last = _applied is null ? _last : null;

    /// <summary>
    /// Reads the settings after a statement that may have changed one, because a borrowed connection may change the
    /// same setting next.
    /// </summary>
    public ValueTask<bool> ExecutedAsync(bool blocks, CancellationToken cancel) =>
        _lastEffects is not null && _borrowed is { IsInUse: true }
            ? SwitchAsync(_borrowed.Settings, null, _lastEffects.Names.Count > 0, SessionOf(blocks, cancel))
            : default;

    /// <summary>False if the session may have another connection's value of this setting after the commit.</summary>
    public bool KeepsValueOf(ConnectionSettings connection, string name) =>
        (_last == connection || (sql.IsTransactional && _lastEffects is null)) && _borrowed is null
        && !_managed.Own.ContainsKey(name) && _inherited?.IsMadeByOther(connection, name) != true;

    public SettingsSession SessionOf(bool blocks, CancellationToken cancel) =>
        new(branch.Connection.Inner, blocks, cancel);

    private void Executes(ConnectionSettings connection, SettingEffects? effects, bool callsSetter = false)
    {
        if (connection == _last || _last is null)
        {
            _inherited?.Executes(effects, callsSetter || effects is { Names.Count: > 0 });
        }

        _last = connection;
        _isUsedDirectly |= connection == _managed;
        if (effects is not null && effects.Names.Count + effects.Calls.Count > 0)
        {
            (_lastEffects ??= new()).Add(effects);
        }
    }
}
