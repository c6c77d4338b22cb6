using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Contracts.Scanning;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <summary>
/// Gives each connection of a branch its own settings, although all share one session (docs/internals/adr/0018). When
/// the session passes to another connection, the settings of the last one are read, and those of the next one are
/// restored. Nothing is sent while connections are open one at a time and name no setting.
/// </summary>
internal sealed partial class SharedSettings(XaBranch branch, SettingsSql sql) : IDeferredTriggers
{
    /// <summary>The branch's own connection. What it sets is the default for all.</summary>
    private readonly ConnectionSettings _managed = new();
    private readonly SettingMarks _marks = new();
    private DeferredWrites? _deferred;
    private InheritedSettings? _inherited;
    private BorrowedSettings? _borrowed;
    private Values? _applied;
    private ConnectionSettings? _last;

    /// <summary>The last connection with settings of its own, unless new defaults were set since.</summary>
    private ConnectionSettings? _current;
    private SettingEffects? _lastEffects;
    private bool _isUsedDirectly;

    /// <summary>The first connection that has worked since the session was last read.</summary>
    private ConnectionSettings? _worker;
    private bool _hasOtherWorker;

    /// <inheritdoc/>
    public bool HasDeferredTriggers => _deferred is { IsEmpty: false };

    private DeferredWrites Deferred => _deferred ??= new(sql, _marks, _managed, Initial);

    /// <summary>The settings that a connection has changed for itself alone.</summary>
    private HashSet<string> SetByConnections => field ??= [];

    /// <summary>What the session began with, for all settings that are tracked. Null is the server's default.</summary>
    private Values Initial => field ??= [];

    private InheritedSettings Inherited => _inherited ??= new(branch);

    /// <summary>True if the application may have given the session other values than the server's defaults.</summary>
    private bool HasOwnDefaults => _isUsedDirectly || DriverInternals.HasInitializer(branch.Where.Source);

    private bool HasOtherDefaults => !sql.CanReset || HasOwnDefaults;

    private bool IsTracking => _lastEffects is { Names.Count: > 0 } || _applied is not null;

    /// <param name="branch">The branch.</param>
    /// <param name="sql">The statements of the branch's engine.</param>
    /// <param name="isUsedDirectly">The branch's own connection has executed statements, none with an effect.</param>
    public static SharedSettings Of(XaBranch branch, SettingsSql sql, bool isUsedDirectly)
    {
        SharedSettings settings = new(branch, sql);
        if (isUsedDirectly)
        {
            settings.Executes(settings._managed, effects: null);
            settings.Works(settings._managed);
        }

        return settings;
    }

    /// <summary>
    /// Applies a connection's settings before its statement runs. The statement has exclusive use of the session.
    /// </summary>
    public ValueTask<bool> ApplyAsync(
        SqlScript statement, SettingEffects? effects, IStatementOwner? owner, bool blocks, CancellationToken cancel)
    {
        ConnectionSettings next = owner?.Settings ?? _managed;
        bool isBoundary = effects is not null && IsBoundary(next, effects);
        bool restoresLater = effects is not null && (next != _managed || _marks.HasOneOf(next));
        bool isCertain = (next != _last && IsTracking)
            || (next != _managed && _current is { IsOpen: true } && _current != next)
            || (isBoundary && _lastEffects is { Names.Count: > 0 })
            || (_borrowed is { } borrowed
                && (borrowed.MayHaveChanged || effects?.Reads.All(Initial.ContainsKey) == false))
            || (restoresLater && HasOtherDefaults && !effects!.Names.All(Initial.ContainsKey));
        bool needsCatalog = (_lastEffects is not null && (next != _last || isBoundary))
            || (restoresLater && effects!.Calls.Count > 0 && HasOwnDefaults)
            || (effects is { MayChange: true } && MayHitTriggersOfOthers(next));
        if ((isCertain || needsCatalog) && statement.IsOnly("ROLLBACK"))
        {
            _last = _applied is null ? _last : null; // the values of any connection may come back
            return default; // after an error, the session accepts no other statement
        }

        if (isCertain || needsCatalog || effects?.Commit.HasFlag(CommitEffects.RunsTriggers) == true)
        {
            return SwitchAndStartAsync(isCertain, isBoundary, statement, next, effects, SessionOf(blocks, cancel));
        }

        Executes(next, effects);
        Starts(next, statement, effects);
        return default;
    }

    /// <summary>
    /// Reads the settings after a statement that may have changed one, because a borrowed connection may change the
    /// same setting next.
    /// </summary>
    public ValueTask<bool> ExecutedAsync(bool blocks, CancellationToken cancel) =>
        _lastEffects is not null && _borrowed is { IsInUse: true }
            ? SwitchAsync(_borrowed.Settings, null, _lastEffects.Names.Count > 0, SessionOf(blocks, cancel))
            : default;

    /// <summary>Called in the turn of a new savepoint.</summary>
    /// <param name="owner">The connection whose transaction it is. Null for RunInSavepointAsync.</param>
    public SettingMarks.Mark Begin(IStatementOwner? owner)
    {
        SettingMarks.Mark mark = _marks.Add(owner is null ? null : owner.Settings ?? _managed);
        if (_borrowed is { IsInUse: true })
        {
            _marks.Start();
        }

        return mark;
    }

    public void Release(SettingMarks.Mark mark) => _marks.Release(mark);

    public void RollBack(SettingMarks.Mark mark)
    {
        if (_marks.RollBack(mark))
        {
            (_last, _lastEffects) = (null, null); // the values of any connection may come back
        }
    }

    /// <summary>Ends the local values of a connection's transaction. Sends nothing unless it may have one.</summary>
    public async ValueTask CommitAsync(SettingMarks.Mark mark, bool blocks, CancellationToken cancel)
    {
        SettingsSession session = SessionOf(blocks, cancel);
        if (mark is { Owner: { } owner, Position: not null } && _marks.IsOpen(mark)
            && (!owner.Own.Locals.IsEmpty || await MayHaveSetLocalAsync(session).ConfigureAwait(false)))
        {
            Values actual = await RecordLastAsync(session).ConfigureAwait(false);
            foreach (string name in owner.Own.Locals.Keys)
            {
                _borrowed?.Inherited.Remove(name);
            }

            Change(owner, owner.Own.Committed(mark.AtBegin));
            await RestoreAsync(owner, actual, static _ => false, session).ConfigureAwait(false);
            _last = owner;
        }

        _marks.Release(mark);
    }

    /// <inheritdoc/>
    public async ValueTask PrepareTriggersAsync(CancellationToken cancel)
    {
        SettingsSession session = SessionOf(blocks: false, cancel);
        Values actual = await RecordLastAsync(session).ConfigureAwait(false), wanted = Deferred.Wanted;
        ThrowIfTriggersConflict(wanted);
        Deferred.Clear();
        await WriteAsync(wanted, actual, session).ConfigureAwait(false);
    }

    /// <summary>False if the session may have another connection's value of this setting after the commit.</summary>
    public bool KeepsValueOf(ConnectionSettings connection, string name) =>
        (_last == connection || (sql.IsTransactional && _lastEffects is null)) && _borrowed is null
        && !_managed.Has(name) && _inherited?.IsMadeByOther(connection, name) != true;

    public SettingsSession SessionOf(bool blocks, CancellationToken cancel) =>
        new(branch.Connection.Inner, blocks, cancel);

    private async ValueTask<bool> SwitchAndStartAsync(
        bool isCertain, bool isBoundary, SqlScript statement, ConnectionSettings next, SettingEffects? effects,
        SettingsSession session)
    {
        bool runsTriggers = effects?.Commit.HasFlag(CommitEffects.RunsTriggers) == true && HasDeferredTriggers;
        if (isCertain || runsTriggers || _lastEffects is not null || effects is { MayChange: true })
        {
            await SwitchAsync(next, effects, isCertain || runsTriggers, session, isBoundary).ConfigureAwait(false);
        }
        else
        {
            Executes(next, effects);
        }

        if (runsTriggers)
        {
            ThrowIfTriggersConflict(_applied!);
        }

        Starts(next, statement, effects);
        return true;
    }

    private async ValueTask<bool> MayHaveSetLocalAsync(SettingsSession session) => _lastEffects is { } last
        && (last.Locals.Count > 0 || (last.Calls.Count > 0
            && (await sql.CatalogAsync(branch.Where, session).ConfigureAwait(false)).Follow(last.Calls) is not null));

    /// <summary>
    /// True if the earlier changes must be recorded before this statement, because they outlast it: they precede a
    /// savepoint, or they are not local.
    /// </summary>
    private bool IsBoundary(ConnectionSettings next, SettingEffects effects) => _marks.HasUnstarted
        || (effects.MayChange && _marks.HasOneOf(next) && _lastEffects is { } last
            && (last.Calls.Count > 0 || !last.Names.IsSubsetOf(last.Locals)));

    /// <summary>True if a change of this connection would reach the triggers of writes that must not see it.</summary>
    private bool MayHitTriggersOfOthers(ConnectionSettings next) => sql.IsTransactional && _worker is not null
        && (_worker != next || _hasOtherWorker || (_marks.HasUnstarted && _marks.HasOneOf(next)));

    private void ThrowIfTriggersConflict(Values values)
    {
        if (Deferred.ConflictWith(values) is { } name)
        {
            throw branch.Reject(IDeferredTriggers.Conflict(name));
        }
    }

    private void Works(ConnectionSettings connection) => _hasOtherWorker |= (_worker ??= connection) != connection;

    /// <summary>Called last before a statement.</summary>
    private void Starts(ConnectionSettings connection, SqlScript statement, SettingEffects? effects)
    {
        if (statement.Text.Length > 0)
        {
            Works(connection);
        }

        if ((effects?.Commit & (CommitEffects.RunsTriggers | CommitEffects.DefersTriggers)) is { } mode
            and not CommitEffects.None)
        {
            Deferred.SetMode(mode);
        }
    }

    private void Executes(ConnectionSettings connection, SettingEffects? effects, bool callsSetter = false)
    {
        if (connection == _last || _last is null)
        {
            _inherited?.Executes(effects, callsSetter || effects is { Names.Count: > 0 });
        }

        _last = connection;
        _isUsedDirectly |= connection == _managed;
        if (connection == _managed || connection.IsBorrowed)
        {
            _current = callsSetter || effects is { Names.Count: > 0 } ? null : _current;
        }
        else
        {
            _current = connection;
        }

        if (effects is not null)
        {
            _marks.Start();
        }

        if (effects is { MayChange: true })
        {
            (_lastEffects ??= new()).Add(effects);
        }
    }
}
