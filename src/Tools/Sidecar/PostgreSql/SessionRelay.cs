using System.Runtime.InteropServices;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>Does the I/O of a <see cref="SessionMachine"/>, and tells the attempt what has happened.</summary>
internal sealed class SessionRelay(Wire program, SessionMachine machine)
{
    private readonly List<Task> _pending = new(capacity: 5);

    /// <summary>Relays until the program closes its connection, or its work ends.</summary>
    public async Task RunAsync(LentSession session, Attempt attempt)
    {
        TaskCompletionSource closing = new();
        using CancellationTokenRegistration registered = attempt.Closing.UnsafeRegister(
            static signal => ((TaskCompletionSource)signal!).TrySetResult(), closing);
        while (!machine.IsDetached)
        {
            while (Pump(server: null, closing.Task))
            {
            }

            if (!machine.IsIdle && !machine.IsBroken)
            {
                await ExchangeAsync(session, attempt, closing.Task);
            }
            else if (!machine.IsDetached)
            {
                await WaitAsync(server: null, closing.Task);
            }
        }

        if (machine.Violation is { } violation)
        {
            attempt.Fail($"{session.Database}: {violation}");
        }
        else if (machine.IsInOwnTransaction)
        {
            attempt.LeaveUnfinished(new InvalidOperationException(
                $"{session.Database}: The driver's own transaction was neither committed nor rolled back.",
                attempt.LastError));
        }
        else if (machine.HasFailed)
        {
            attempt.LeaveUnfinished(
                attempt.LastError ?? new InvalidOperationException($"{session.Database}: A statement has failed."));
        }
    }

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
            if (!Pump(server: null, closing: null))
            {
                await WaitAsync(server: null, other: null).WaitAsync(limit.Token);
            }
        }

        await program.FlushAsync(machine.ToProgram, limit.Token);
    }

    private async Task ExchangeAsync(LentSession session, Attempt attempt, Task closing)
    {
        bool hasBegun = false;
        try
        {
            await session.RunAsync(async () =>
            {
                hasBegun = true;
                if (await RelayAsync(session, attempt, closing) is { } error)
                {
                    throw error;
                }
            });
        }
        catch (Exception e) when (hasBegun && !machine.IsBroken)
        {
            bool isConsequence = e is PostgresException { SqlState: ServerError.InFailedTransaction };
            attempt.LastError = isConsequence ? attempt.LastError ?? e : e;
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            machine.Break(e.Message);
        }
    }

    /// <summary>Relays until the session is idle, or discards it. Returns the error for Ccr, or null.</summary>
    private async Task<Exception?> RelayAsync(LentSession session, Attempt attempt, Task closing)
    {
        Wire server = session.Wire;
        try
        {
            await RelayUntilIdleAsync(server, closing);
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
            session.Remember(machine.Leftovers);
            return error;
        }

        bool isLost = last is { EndsSession: true } || server.HasEnded;
        error = machine.HasEndedBranch ? session.ReportEffect(machine.Violation!)
            : last is { EndsSession: true } ? error!
            : isLost ? new NpgsqlException(
                $"The connection to {session.Database} was lost.", server.Failure ?? new EndOfStreamException())
            : new InvalidOperationException($"{session.Database}: {machine.Violation ?? machine.BrokenBecause}");
        await session.DiscardAsync(error, isBusy: !isLost);
        return error;
    }

    private async Task RelayUntilIdleAsync(Wire server, Task closing)
    {
        Task? deadline = null;
        while (!machine.IsBroken)
        {
            bool hasMoved = Pump(server, closing);
            if (machine.IsIdle && server is { Reading: null, Writing: null, Input.IsEmpty: true })
            {
                return;
            }

            deadline ??= machine.IsClosed ? Task.Delay(SidecarLimits.LastStatement) : null;
            if (deadline is { IsCompleted: true })
            {
                machine.Break("A statement was still running when the work or its connection ended.");
            }
            else if (!hasMoved && server.HasEnded)
            {
                machine.Break("The connection to the database was lost.");
            }
            else if (!hasMoved && !machine.IsBroken)
            {
                await WaitAsync(server, deadline ?? closing);
            }
        }
    }

    /// <summary>Moves the bytes that can move without waiting. Returns true if there were any.</summary>
    private bool Pump(Wire? server, Task? closing)
    {
        bool hasMoved = program.Collect() | (server?.Collect() == true);
        int fromServer = server is null ? 0 : machine.FromServer(server.Input);
        server?.Consume(fromServer);
        if (closing is { IsCompleted: true })
        {
            machine.Close();
        }

        int fromProgram = machine.FromProgram(program.Input);
        program.Consume(fromProgram);
        if (program.HasEnded)
        {
            machine.Leave();
        }

        hasMoved |= !machine.IsBroken && server?.BeginWrite(machine.ToServer) == true;
        return program.BeginWrite(machine.ToProgram) | hasMoved || fromServer + fromProgram > 0;
    }

    /// <summary>The server is read only while a response is due, so that no read has to be cancelled.</summary>
    private Task WaitAsync(Wire? server, Task? other)
    {
        if (!machine.IsFinished)
        {
            program.BeginRead(machine.NeedsMoreOfMessage);
        }

        if (server is not null && (machine.AwaitsServer || !server.Input.IsEmpty) && machine.ToProgram.HasRoom)
        {
            server.BeginRead(needsMore: false);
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
