using Ccr.Sidecar.PostgreSql;

namespace Ccr.Sidecar;

/// <summary>
/// A connection with an ordinary user. It keeps its own session for life, and works in a branch's session while it has
/// joined a transaction. Each stay in either has a machine of its own.
/// </summary>
internal sealed class PooledConnection(
    CcrRuntime ccr, OpenAttempts attempts, ServerAddress server, string user, Wire program, HomeSession home)
{
    private volatile SessionRelay? _joined;
    private volatile bool _isHome;

    public Task CancelAsync(CancellationToken stop) =>
        _isHome ? home.CancelAsync(stop) : _joined?.CancelAsync() ?? Task.CompletedTask;

    /// <summary>Returns the last messages for the program.</summary>
    public async Task<MessageBuffer> RunAsync(SessionMachine machine, CancellationToken stop)
    {
        TaskCompletionSource stopping = new();
        using CancellationTokenRegistration registered = stop.Register(() => stopping.TrySetResult());
        await StayHomeAsync(machine, stopping.Task);
        while (machine is { IsFinished: false, NextToken: { } token })
        {
            machine = machine.Next();
            await (token == "" ? StayHomeAsync(machine, stopping.Task) : JoinAsync(machine, token, stop));
        }

        if (!machine.IsBroken) // otherwise the server may have a part of a message
        {
            machine.ToServer.Add(Frontend.Terminate);
            await home.Wire.FlushAsync(machine.ToServer, stop).WaitAsync(SidecarLimits.Handshake, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return machine.ToProgram;
    }

    /// <summary>Like a server, it runs all that a program has sent before it has closed its connection.</summary>
    private async Task StayHomeAsync(SessionMachine machine, Task stopping)
    {
        (MachinePump pump, Wire wire, _isHome) = (new(program, machine), home.Wire, true);
        while (!machine.IsFinished && !(machine.IsDetached && machine.NextToken is not null))
        {
            if (pump.Move(wire))
            {
                continue;
            }

            if (wire.HasEnded || stopping.IsCompleted || machine.IsDetached)
            {
                machine.Break(stopping.IsCompleted ? ControlSocket.Stopping
                    : machine.Violation ?? "The connection to the database was lost.");
            }
            else if (program.HasEnded && (program.Failure is not null || machine.AwaitsProgram))
            {
                machine.Leave(unread: default);
            }
            else
            {
                await pump.WaitAsync(wire, stopping);
            }
        }

        _isHome = false;
    }

    /// <summary>After a join that has failed, the connection gets errors too. Its work must not commit alone.</summary>
    private async Task JoinAsync(SessionMachine machine, string token, CancellationToken stop)
    {
        LateStatements late = new(program, machine, attempts.OutcomeOf(token));
        bool isAnswered = false;
        try
        {
            if (attempts.Find(token) is not { } attempt || !await attempt.TryUseAsync(() => RelayAsync(attempt)))
            {
                await late.JoinAsync(stop);
            }
        }
        catch (Exception e) when (!isAnswered && !stop.IsCancellationRequested)
        {
            SidecarMetrics.RefusedStatements.Add(1);
            machine.AnswerJoin(e.Message);
        }

        _joined = null;
        await late.RunAsync(stop);

        Task RelayAsync(Attempt attempt)
        {
            if ((WhyOtherUser() ?? machine.WhyNoJoin) is { } why)
            {
                throw attempt.Fail(why);
            }

            machine.AnswerJoin(refusal: null);
            isAnswered = true;
            return (_joined = new(ccr, server.Primary, program, machine, attempt)).RunAsync();
        }
    }

    private string? WhyOtherUser() => user == server.User ? null
        : $"The user '{user}' cannot join, because the transaction runs as '{server.User}' in {server.Primary}. Use "
            + "the same user in the program and in the sidecar's connection string.";
}
