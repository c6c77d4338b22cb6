using System.Data.Common;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>Does the I/O of a <see cref="SessionMachine"/>, and tells the attempt what has happened.</summary>
internal sealed class SessionRelay(
    CcrRuntime ccr, string database, Wire program, SessionMachine machine, Attempt attempt)
{
    private static readonly TimeSpan BlockedPause = TimeSpan.FromMilliseconds(10);

    private readonly MachinePump _pump = new(program, machine);
    private readonly TaskCompletionSource _closing = new();
    private Exception? _lastError;
    private TimeSpan _blockedFor;
    private volatile bool _hasTurn;

    /// <summary>The branch opens at the connection's first turn, so a join alone costs nothing.</summary>
    private LentSession _session = null!;

    /// <summary>Relays until the program closes its connection, or its work ends.</summary>
    public async Task RunAsync()
    {
        using CancellationTokenRegistration registered = attempt.Closing.UnsafeRegister(
            static signal => ((TaskCompletionSource)signal!).TrySetResult(), _closing);
        try
        {
            while (!machine.IsDetached)
            {
                await StepAsync();
            }

            Report();
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            throw;
        }
        finally
        {
            EndTurn();
        }
    }

    /// <summary>Cancels the statement of this connection, and of no other.</summary>
    public Task CancelAsync() => _hasTurn ? _session.CancelAsync() : Task.CompletedTask;

    private async Task StepAsync()
    {
        await CloseIfEndedAsync();
        while (_pump.Move(server: null))
        {
        }

        _blockedFor = machine.BlockedBecause is null ? default : _blockedFor;
        if (!machine.IsIdle && !machine.IsBroken)
        {
            await ExchangeAsync();
        }
        else if (machine is { WantsTurn: true, IsDetached: false })
        {
            await TakeTurnAsync();
        }
        else if (!machine.IsDetached)
        {
            if (machine.TryEndTurn())
            {
                EndTurn();
            }

            await (machine.BlockedBecause is { } why ? WaitBlockedAsync(why)
                : !attempt.Ending.IsCompleted ? _pump.WaitAsync(null, attempt.Ending)
                : _hasTurn || !program.Input.IsEmpty ? _pump.WaitAsync(null, _closing.Task)
                : RestAsync());
        }
    }

    /// <summary>
    /// Lets the work end, because this connection has finished what it had begun. While another one has not, this one
    /// may go on in the transaction, because the other may be waiting for it.
    /// </summary>
    private async Task RestAsync()
    {
        await program.DrainAsync();
        if (!program.Input.IsEmpty || program.HasEnded)
        {
            return;
        }

        attempt.Rest();
        while (program is { Input.IsEmpty: true, HasEnded: false } && !_closing.Task.IsCompleted)
        {
            program.BeginWrite(machine.ToProgram);
            await _pump.WaitAsync(null, _closing.Task);
            program.Collect();
        }

        if (attempt.TryWake())
        {
            return;
        }

        if (attempt.Stopped.IsCancellationRequested)
        {
            machine.Close(unread: default, attempt.WhyClosed);
        }
        else
        {
            machine.Pause(attempt.WhyClosed);
        }
    }

    private void Report()
    {
        if (machine.Violation is { } violation)
        {
            SidecarMetrics.RefusedStatements.Add(1);
            attempt.Fail($"{database}: {violation}");
        }
        else if (machine.IsInOwnTransaction)
        {
            attempt.LeaveUnfinished(new InvalidOperationException(
                $"{database}: The driver's own transaction was neither committed nor rolled back.",
                _lastError));
        }
        else if (machine.HasFailed)
        {
            attempt.LeaveUnfinished(_lastError ?? attempt.LastError
                ?? new InvalidOperationException($"{database}: A statement has failed."));
        }
    }

    /// <summary>What the program has sent before the end of its work is in the socket by now.</summary>
    private async ValueTask CloseIfEndedAsync()
    {
        if (_closing.Task.IsCompleted && !machine.IsClosed)
        {
            await program.DrainAsync();
            if (program.HasEnded)
            {
                machine.Leave(program.Input);
            }

            machine.Close(program.Input, attempt.WhyClosed);
        }
    }

    private async Task TakeTurnAsync()
    {
        try
        {
            _session ??= await LentSession.OpenAsync(ccr, database, attempt.Closing);
            _hasTurn = await SidecarMetrics.MeasureTurnAsync(_session.Turn.TakeAsync(attempt.Ending, attempt.Closing));
            attempt.Closing.ThrowIfCancellationRequested(); // the other connection may have let go only for that
            if (!_hasTurn)
            {
                Fail($"Another connection to {database} is idle after its BEGIN, and both share one session. End that "
                    + "transaction first, or do this work on its connection.");
            }
            else if (attempt.Obstacle is { } obstacle)
            {
                SidecarMetrics.RefusedStatements.Add(1);
                machine.GiveUp(obstacle.Message);
            }
            else
            {
                machine.TakeTurn(_session.Shared);
            }
        }
        catch (OperationCanceledException) when (attempt.Closing.IsCancellationRequested)
        {
            _closing.TrySetResult();
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            SidecarMetrics.RefusedStatements.Add(1);
            machine.GiveUp(e.Message, (e as DbException)?.SqlState);
        }
    }

    /// <summary>The other connection may be about to release its lock or its cursor, or to close.</summary>
    private async Task WaitBlockedAsync(string why)
    {
        await Task.Delay(BlockedPause, CancellationToken.None);
        if ((_blockedFor += BlockedPause) > SidecarLimits.Turn && !attempt.Ending.IsCompleted)
        {
            Fail($"{database}: {why}");
        }
    }

    private void Fail(string why)
    {
        attempt.Fail(why);
        SidecarMetrics.RefusedStatements.Add(1);
        machine.GiveUp(why);
    }

    private async Task ExchangeAsync()
    {
        bool hasBegun = false;
        try
        {
            await _session.RunAsync(async () =>
            {
                hasBegun = true;
                if (await RelayAsync() is { } error)
                {
                    throw error;
                }
            });
        }
        catch (Exception e) when (hasBegun && !machine.IsBroken)
        {
            bool isConsequence = e is PostgresException { SqlState: ServerError.InFailedTransaction };
            attempt.LastError = _lastError = isConsequence ? _lastError ?? attempt.LastError ?? e : e;
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            machine.Break(attempt.Stopped.IsCancellationRequested && !hasBegun ? attempt.WhyClosed : e.Message);
        }

        if (machine.HasGoneOn)
        {
            (attempt.LastError, _lastError, machine.HasGoneOn) = (null, null, false);
        }
    }

    /// <summary>Relays until the session is idle, or discards it. Returns the error for Ccr, or null.</summary>
    private async Task<Exception?> RelayAsync()
    {
        Wire server = _session.Wire;
        try
        {
            _session.Turn.NoteMove(machine.AwaitsServer);
            await RelayUntilIdleAsync(server);
        }
        catch (Exception e)
        {
            machine.Break(e.Message);
        }

        (ServerError? last, machine.Error) = (machine.Error, null);
        Exception? error = last is null ? null : new PostgresException(
            attempt.WithoutToken(last.Message), last.Severity, last.Severity, last.Code);
        if (!machine.IsBroken)
        {
            return error;
        }

        bool isLost = last is { EndsSession: true } || server.HasEnded;
        error = machine.HasEndedBranch ? _session.ReportEffect(machine.Violation!)
            : last is { EndsSession: true } ? error!
            : isLost ? new NpgsqlException(
                $"The connection to {database} was lost.", server.Failure ?? new EndOfStreamException())
            : new InvalidOperationException($"{database}: {machine.Violation ?? machine.BrokenBecause}");
        program.BeginWrite(machine.ToProgram); // the program need not wait for a frozen server
        await _session.DiscardAsync(error, isBusy: !isLost);
        return error;
    }

    /// <summary>The sidecar's own last statements have no limit but that of the transaction.</summary>
    private async Task RelayUntilIdleAsync(Wire server)
    {
        Task? deadline = null, stopped = null;
        while (!machine.IsBroken)
        {
            await CloseIfEndedAsync();
            bool hasMoved = Pump(server);
            if (machine.IsIdle && server is { Reading: null, Writing: null, Input.IsEmpty: true })
            {
                return;
            }

            stopped ??= machine.IsClosed ? Task.Delay(Timeout.Infinite, attempt.Stopped) : null;
            deadline ??= stopped is not null && (machine.IsRunning || stopped.IsCompleted)
                ? Task.Delay(SidecarLimits.LastStatement / (stopped.IsCompleted ? 4 : 1), CancellationToken.None)
                : null;
            if (deadline is { IsCompleted: true })
            {
                machine.Break(stopped!.IsCompleted
                    ? attempt.WhyClosed
                    : "A statement was still running when the work or its connection ended.");
            }
            else if (!hasMoved && server.HasEnded)
            {
                machine.Break("The connection to the database was lost.");
            }
            else if (!hasMoved && !machine.IsBroken)
            {
                await _pump.WaitAsync(server, deadline ?? stopped ?? _closing.Task);
            }
        }
    }

    private bool Pump(Wire server)
    {
        bool hasMoved = _pump.Move(server);
        if (hasMoved)
        {
            _session.Turn.NoteMove(machine.AwaitsServer);
        }

        return hasMoved;
    }

    private void EndTurn()
    {
        if (_hasTurn)
        {
            _hasTurn = false;
            _session.Turn.Release();
        }
    }
}
