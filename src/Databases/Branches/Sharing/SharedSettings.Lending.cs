using System.Data.Common;
using Ccr.Protocol.Messages;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <content>The connections that libraries borrow, which cannot have different settings.</content>
internal sealed partial class SharedSettings
{
    /// <summary>
    /// Called when a library borrows the session. The earlier settings are read now, because they would otherwise be
    /// attributed to the library.
    /// </summary>
    public void Lend(DbConnection copy)
    {
        _borrowed ??= new();
        bool isSecond = _borrowed.IsInUse;
        if (!isSecond)
        {
            _borrowed.Inherited.Clear();
        }

        if (DriverTraits.IsExecuting(branch.Inner) != true && !DriverTraits.HasFailed(branch.Inner))
        {
            Blocking.Run(SwitchToBorrowedAsync(_borrowed, isSecond, SessionOf(blocks: true, default)));
        }

        FindReportedChange(_borrowed);
        if (isSecond)
        {
            _borrowed.ThrowIfChanged(branch.Database);
        }

        _marks.Start();
        Works(_borrowed.Settings);
        _borrowed.Inherit(SetByConnections, _applied);
        _borrowed.Add(copy);
    }

    /// <summary>Called before the commit. Throws if a setting has changed while several were open.</summary>
    public ValueTask<bool> CheckBorrowedAsync(CancellationToken cancel) => _borrowed is { WasShared: true }
        ? SwitchAsync(_borrowed.Settings, null, isCertain: true, SessionOf(blocks: false, cancel))
        : default;

    /// <summary>A first one works for the last connection, unless that was closed. It then has the defaults.</summary>
    private async ValueTask<bool> SwitchToBorrowedAsync(
        BorrowedSettings borrowed, bool isSecond, SettingsSession session)
    {
        bool mustRead = isSecond || IsTracking || borrowed.MayHaveChanged
            || DriverInternals.HasInitializer(branch.Where.Source)
            || (MayHitTriggersOfOthers(borrowed.Settings)
                && (await sql.CatalogAsync(branch.Where, session).ConfigureAwait(false)).HasDeferrableTriggers);
        if (mustRead || _lastEffects is not null)
        {
            ConnectionSettings next =
                isSecond ? borrowed.Settings : _current is { HasEnded: false } ? _current : _managed;
            await SwitchAsync(next, null, mustRead, session, isBoundary: true).ConfigureAwait(false);
            _last = borrowed.Settings;
        }

        return true;
    }

    private async Task RestoreBorrowedAsync(BorrowedSettings borrowed, Values actual, SettingsSession session)
    {
        borrowed.Inherit(SetByConnections, actual);
        Values wanted = actual.ToDictionary(one => one.Key, one =>
            borrowed.Settings.TryGet(one.Key, out object? value) || borrowed.Inherited.TryGetValue(one.Key, out value)
                ? value
                : one.Value);
        await WriteAsync(wanted, actual, session).ConfigureAwait(false);

        // The last statement may have been meant for the borrowed connection too, so it must not be undone silently.
        borrowed.ThrowIfOverwritten(
            Array.FindAll(Differences(wanted, actual), name => !borrowed.Settings.Has(name)), branch.Database);
    }

    /// <summary>Tracks the settings whose change the server has reported, so that others get the old value.</summary>
    private void TrackReportedChanges()
    {
        foreach ((string reported, string? before) in _borrowed is { MayHaveChanged: true } ? _borrowed.Reported : [])
        {
            string name = reported.ToLowerInvariant();
            if (before != DriverTraits.ParameterOf(branch.Inner, reported) && Initial.TryAdd(name, before))
            {
                (_applied ??= [])[name] = before;
            }
        }
    }

    /// <summary>Called after the session was read.</summary>
    /// <param name="borrowed">The connections that may have changed the session.</param>
    /// <param name="changed">A setting that they have changed since the last reading, or null.</param>
    private void ThrowIfShared(BorrowedSettings borrowed, string? changed)
    {
        if ((FindReportedChange(borrowed) ?? changed) is { } name && borrowed.WasShared)
        {
            throw branch.Reject(new Refusal(RefusalCode.WrongState,
                $"A connection from OpenNpgsql has changed {name} while another one was open, or since. They share "
                + "one session, so the other one may have worked with that value, and the transaction can only be "
                + "rolled back. Open one at a time, or set the value first on the connection from OpenAsync."));
        }

        borrowed.WasShared = borrowed.OpenCount > 1;
    }

    /// <summary>Compares the settings that need no query, except for those that are tracked.</summary>
    private string? FindReportedChange(BorrowedSettings borrowed)
    {
        string? changed = null;
        foreach (string name in sql.ReportedNames)
        {
            string? value = DriverTraits.ParameterOf(branch.Inner, name);
            if (borrowed.Reported.TryGetValue(name, out string? before) && before != value
                && !Initial.Keys.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                borrowed.ReportedChange = changed = name;
            }

            borrowed.Reported[name] = value;
        }

        return changed;
    }
}
