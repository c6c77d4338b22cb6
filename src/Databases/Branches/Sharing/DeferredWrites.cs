using System.Collections.Immutable;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Resources.Xa;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Databases.Branches.Sharing;

/// <summary>
/// The settings under which tables with deferred triggers were written. Each reading of the session's settings also
/// asks whether there was such a write since the last one.
/// </summary>
/// <param name="sql">The statements of the engine.</param>
/// <param name="marks">The session's savepoints.</param>
/// <param name="managed">The connection that sets the defaults for all.</param>
/// <param name="initial">What the session began with.</param>
internal sealed class DeferredWrites(SettingsSql sql, SettingMarks marks, ConnectionSettings managed, Values initial)
{
    private ImmutableList<Write> _writes = [];
    private object? _count;
    private CommitEffects _mode;

    public bool IsEmpty => _writes.IsEmpty;

    /// <summary>The values for the triggers of the last write.</summary>
    public Values Wanted => initial.Keys.ToDictionary(name => name, name => ValueOf(_writes[^1], name));

    /// <summary>A setting whose value does not suit all triggers, or null.</summary>
    public string? ConflictWith(Values values) => values.Keys.FirstOrDefault(name => sql.AffectsResults(name)
        && _writes.Exists(write => !InheritedSettings.IsSame(ValueOf(write, name), values[name])));

    /// <summary>Called when the session was read.</summary>
    public async Task NoteAsync(ConnectionSettings? by, Values actual, SettingsSession session)
    {
        if (_mode == CommitEffects.RunsTriggers)
        {
            return;
        }

        object? before = _count;
        _count = await sql.CountDeferredWritesAsync(session, areAllDeferred: _mode != default).ConfigureAwait(false);
        if (_count is not null && !_count.Equals(before))
        {
            _writes = _writes.Add(new(by, new(actual)));
        }
    }

    /// <summary>Follows SET CONSTRAINTS. If one text has both modes, the triggers count as deferred.</summary>
    public void SetMode(CommitEffects mode)
    {
        (ImmutableList<Write> writes, CommitEffects before) = (_writes, _mode);
        marks.OnRollBack(() => (_writes, _mode) = (writes, before));
        (_writes, _mode) = (mode == CommitEffects.RunsTriggers ? [] : writes, mode);
    }

    public void Clear() => _writes = [];

    /// <summary>A setting that had no value at the write may have got one later, for the trigger.</summary>
    private object? ValueOf(Write write, string name) =>
        write.Values.GetValueOrDefault(name) is { } value and not "" ? value
        : write.By?.Own.Values.GetValueOrDefault(name) is { } own and not DBNull ? own
        : managed.Own.Values.GetValueOrDefault(name) is { } common and not DBNull ? common
        : write.Values.GetValueOrDefault(name, initial[name]);

    private sealed record Write(ConnectionSettings? By, Values Values);
}
