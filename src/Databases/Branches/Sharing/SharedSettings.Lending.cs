using System.Data.Common;
using Ccr.Protocol.Messages;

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

        bool mustRead = _lastEffects is { Names.Count: > 0 } || _borrowed.Settings.Own.Count > 0
            || (_borrowed.NextSession is not null && !isSecond)
            || (_applied is null && DriverInternals.HasInitializer(branch.Where.Source))
            || ((isSecond || _borrowed.WasShared) && !DriverTraits.HasFailed(branch.Inner));
        if ((mustRead || _lastEffects is not null) && DriverTraits.IsExecuting(branch.Inner) != true)
        {
            Blocking.Run(SwitchAsync(_borrowed.Settings, null, mustRead, SessionOf(blocks: true, default)));
        }

        FindReportedChange(_borrowed);
        if (isSecond)
        {
            _borrowed.ThrowIfChanged(branch.Database);
        }

        _borrowed.Inherit(SetByConnections, _applied);
        _borrowed.Add(copy);
    }

    /// <summary>Called before the commit. Throws if a setting has changed while several were open.</summary>
    public ValueTask<bool> CheckBorrowedAsync(CancellationToken cancel) => _borrowed is { WasShared: true }
        ? SwitchAsync(_borrowed.Settings, null, isCertain: true, SessionOf(blocks: false, cancel))
        : default;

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
