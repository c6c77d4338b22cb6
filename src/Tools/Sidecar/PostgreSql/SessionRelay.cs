using System.Runtime.InteropServices;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>Does the I/O of a <see cref="SessionMachine"/>, and tells the attempt what has happened.</summary>
internal sealed class SessionRelay(Wire program, SessionMachine machine, LentSession session, Attempt attempt)
{
    private static readonly TimeSpan BlockedPause = TimeSpan.FromMilliseconds(10);

    private readonly List<Task> _pending = new(capacity: 5);
    private readonly TaskCompletionSource _closing = new();
    private Exception? _lastError;
    private TimeSpan _blockedFor;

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
        finally
        {
            if (machine.HasTurn)
            {
                session.Turn.Release();
            }
        }
    }

    /// <summary>Cancels the statement of this connection, and of no other.</summary>
    public Task CancelAsync() => machine.HasTurn && !machine.IsDetached ? session.CancelAsync() : Task.CompletedTask;

    /// <summary>
    /// Answers a connection that has outlived its transaction. Closing it at once would crash programs whose driver
    /// raises an event for that.
    /// </summary>
    public async Task RunDetachedAsync(CancellationToken stop)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(SidecarLimits.KeptConnection);
        while (!machine.IsFinished)
        {
            if (!Pump(server: null))
            {
                await WaitAsync(server: null, other: null).WaitAsync(limit.Token);
            }
        }

        await program.FlushAsync(machine.ToProgram, limit.Token);
    }

    private async Task StepAsync()
    {
        await CloseIfEndedAsync();
        while (Pump(server: null))
        {
        }

        _blockedFor = machine.BlockedBecause is null ? default : _blockedFor;
        if (!machine.IsIdle && !machine.IsBroken)
        {
            await ExchangeAsync();
        }
        else if (machine.WantsTurn)
        {
            await TakeTurnAsync();
        }
        else if (!machine.IsDetached)
        {
            if (machine.TryEndTurn())
            {
                session.Turn.Release();
            }

            await (machine.BlockedBecause is { } why ? WaitBlockedAsync(why) : WaitAsync(server: null, _closing.Task));
        }
    }

    private void Report()
    {
        if (machine.Violation is { } violation)
        {
            attempt.Fail($"{session.Database}: {violation}");
        }
        else if (machine.IsInOwnTransaction)
        {
            attempt.LeaveUnfinished(new InvalidOperationException(
                $"{session.Database}: The driver's own transaction was neither committed nor rolled back.",
                _lastError));
        }
        else if (machine.HasFailed)
        {
            attempt.LeaveUnfinished(_lastError ?? attempt.LastError
                ?? new InvalidOperationException($"{session.Database}: A statement has failed."));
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
            if (!await session.Turn.TakeAsync(attempt.Closing))
            {
                Fail($"Another connection to {session.Database} is idle after its BEGIN, and both share one session. "
                    + "End that transaction first, or do this work on its connection.");
                return;
            }
        }
        catch (OperationCanceledException)
        {
            _closing.TrySetResult();
            return;
        }

        try
        {
            attempt.ThrowUnlessComplete();
        }
        catch (Exception e)
        {
            session.Turn.Release();
            machine.GiveUp(e.Message);
            return;
        }

        machine.TakeTurn();
    }

    /// <summary>The other connection may be about to release its lock or its cursor, or to close.</summary>
    private async Task WaitBlockedAsync(string why)
    {
        await Task.Delay(BlockedPause, CancellationToken.None);
        if ((_blockedFor += BlockedPause) > SidecarLimits.Turn)
        {
            Fail($"{session.Database}: {why}");
        }
    }

    private void Fail(string why)
    {
        attempt.Fail(why);
        machine.GiveUp(why);
    }

    private async Task ExchangeAsync()
    {
        bool hasBegun = false;
        try
        {
            await session.RunAsync(async () =>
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
        Wire server = session.Wire;
        try
        {
            session.Turn.NoteMove(machine.AwaitsServer);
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
        error = machine.HasEndedBranch ? session.ReportEffect(machine.Violation!)
            : last is { EndsSession: true } ? error!
            : isLost ? new NpgsqlException(
                $"The connection to {session.Database} was lost.", server.Failure ?? new EndOfStreamException())
            : new InvalidOperationException($"{session.Database}: {machine.Violation ?? machine.BrokenBecause}");
        program.BeginWrite(machine.ToProgram); // the program need not wait for a frozen server
        await session.DiscardAsync(error, isBusy: !isLost);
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
                await WaitAsync(server, deadline ?? stopped ?? _closing.Task);
            }
        }
    }

    /// <summary>Moves the bytes that can move without waiting. Returns true if there were any.</summary>
    private bool Pump(Wire? server)
    {
        bool hasMoved = program.Collect() | (server?.Collect() == true);
        int fromServer = server is null ? 0 : machine.FromServer(server.Input);
        server?.Consume(fromServer);
        int fromProgram = machine.FromProgram(program.Input);
        program.Consume(fromProgram);
        if (program.HasEnded && !machine.IsFinished)
        {
            machine.Leave(program.Input);
        }

        if (server is not null && fromServer + fromProgram > 0)
        {
            session.Turn.NoteMove(machine.AwaitsServer);
        }

        hasMoved |= !machine.IsBroken && server?.BeginWrite(machine.ToServer) == true;
        return program.BeginWrite(machine.ToProgram) | hasMoved || fromServer + fromProgram > 0;
    }

    /// <summary>The server is read only while a response is due, so that no read has to be cancelled.</summary>
    private Task WaitAsync(Wire? server, Task? other)
    {
        if (!machine.IsFinished)
        {
            program.BeginRead(machine.NeededBytes);
        }

        if (server is not null && (machine.AwaitsServer || !server.Input.IsEmpty) && machine.ToProgram.HasRoom)
        {
            server.BeginRead();
        }

        _pending.Clear();
        foreach (Task? one in (ReadOnlySpan<Task?>)[program.Reading, program.Writing, server?.Reading, server?.Writing])
        {
            if (one is not null)
            {
                _pending.Add(one);
            }
        }

        if (other is not null)
        {
            _pending.Add(other);
        }

        return Task.WhenAny(CollectionsMarshal.AsSpan(_pending));
    }
}
