using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <content>An open connection gets another session when a transaction begins or ends. Its settings follow.</content>
internal partial class JoiningConnection
{
    private LastingSettings? _lasting;

    /// <summary>
    /// True if the connection was opened again without a Close. EF Core and Dapper do that when they find it closed.
    /// </summary>
    private bool _isReopened;

    /// <summary>
    /// Returns true while the DbContext keeps this connection open. EF Core does not call Close on a closed connection.
    /// </summary>
    private Func<bool>? _isKeptOpen;
    private bool _wasKeptOpen;
    private bool _isRestoring;

    LastingSettings? IStatementOwner.Lasting => _lasting;

    (ISessionDialect Engine, DbConnection Session)? IStatementOwner.Outside => (_database.Engine, _alone);

    /// <summary>Clears the remembered settings for the connection's next user.</summary>
    public void ForgetSettings()
    {
        _lastJoined?.EndSettings();
        ForgetLasting();
    }

    void IStatementOwner.Executed(SettingEffects effects)
    {
        _lasting?.Executed(effects);
        NoteKeptOpen();
    }

    ValueTask IStatementOwner.BeforeOutsideAsync(SqlScript statement, SettingEffects? effects, bool blocks)
    {
        _session.Executes(statement);
        return _outside.BeforeStatementAsync(statement, effects is { Calls.Count: > 0 }, _transaction?.Pending, blocks);
    }

    /// <summary>
    /// Records that the DbContext keeps the connection open. It is also called at a branch's end, because an
    /// interceptor runs before EF Core counts the Open.
    /// </summary>
    private void NoteKeptOpen()
    {
        if (_lasting is { IsEmpty: false } && !_isReopened && _isKeptOpen?.Invoke() == true)
        {
            _wasKeptOpen = true;
        }
    }

    /// <summary>
    /// Reads the settings from the branch's session. The branch has ended while this connection is open, and is about
    /// to return that session.
    /// </summary>
    private Task ReadSettingsAsync(SettingsSession session) =>
        _lasting is { NeedsReading: true } lasting && _joined is { Connection.Statements.Settings: { } shared } joined
            ? lasting.ReadAsync(session, name => shared.KeepsValueOf(joined.Settings, name))
            : Task.CompletedTask;

    /// <summary>Moves an open connection into the current transaction.</summary>
    private void Reopen(bool mayLoseState)
    {
        if (_transaction?.Pending is not null)
        {
            throw CannotJoin();
        }

        if (_statements.HasOpenReader)
        {
            throw new InvalidOperationException(
                $"The connection to {_database.Name} has a reader that was opened before this transaction began: read "
                + "its rows into a list first, or use another connection or DbContext in the transaction.");
        }

        if (!mayLoseState && _session.HasState)
        {
            throw new InvalidOperationException(
                $"The connection to {_database.Name} was opened before this transaction began, and has settings, "
                + "temporary tables or locks that the transaction's session would not have: open it within the "
                + "transaction.");
        }

        bool isMoving = IsOpen, wasReopened = _isReopened;
        if (isMoving)
        {
            if (_lasting is { NeedsReading: true })
            {
                Blocking.Run(_lasting.ReadAsync(new SettingsSession(_alone, Blocks: true, default), static _ => true));
            }

            _lasting?.LeavesSession(isRolledBack: false);
            CloseSession();
            _isReopened = true; // if the connection cannot join, the next Open still has the settings
        }

        OpenSession(isMoving);
        _isReopened = isMoving ? wasReopened : _isReopened;
    }

    /// <summary>Keeps the settings only if the application has not closed the connection since it made them.</summary>
    private void KeepOrForgetSettings()
    {
        if (_lasting is null || (_lasting.IsEmpty && !_isReopened))
        {
            return;
        }

        if ((_joined is null && !_isReopened) || (_wasKeptOpen && !_isKeptOpen!()))
        {
            ForgetLasting();
        }
        else
        {
            _isReopened = true;
            _lasting.LeavesSession(_joined?.Status == TransactionStatus.Aborted);
        }
    }

    /// <summary>
    /// Forgets the settings at a Close, unless that Close belongs to a repeated Open. The first Open is then still in
    /// effect.
    /// </summary>
    private void ForgetUnlessReopened()
    {
        if (!_isReopened || !IsOpen)
        {
            ForgetLasting();
        }
    }

    private void ForgetLasting()
    {
        _lasting?.Forget();
        _isReopened = _wasKeptOpen = false;
    }

    private async ValueTask<bool> RestoreSettingsAsync(bool blocks, CancellationToken cancellation)
    {
        try
        {
            await _lasting!.RepeatAsync(new SettingsSession(this, blocks, cancellation)).ConfigureAwait(false);
            return _joined is not null
                || await _lasting.ClassifyAsync(new(_alone, blocks, cancellation)).ConfigureAwait(false);
        }
        catch
        {
            _isReopened = true; // the next Open tries again
            CloseSession();
            throw;
        }
    }

    [MemberNotNull(nameof(_alone), nameof(_session), nameof(_outside))]
    private void Attach(DbConnection alone)
    {
        _alone = alone;
        _lasting = !_isUnmanaged && _database.Engine.SessionSettings is { } sql ? new(_database, sql) : null;
        _outside = new OutsideStatements(_database, alone);
        _session = new OwnSession(alone, keepsSettings: _lasting is not null);
        alone.StateChange += (_, _) => ReportState(alone.State == ConnectionState.Open);
    }
}
