namespace Ccr.Sidecar.PostgreSql;

/// <summary>
/// Serves a connection with an ordinary user after the end of its token's work. A join or a statement waits for the
/// outcome. After a commit it runs in the connection's own session, and otherwise it gets an error.
/// </summary>
/// <param name="program">The driver's connection.</param>
/// <param name="machine">The connection's machine for the token.</param>
/// <param name="outcome">Null if the sidecar does not know the token.</param>
internal sealed class LateStatements(Wire program, SessionMachine machine, Task<ControlReply>? outcome)
{
    private readonly MachinePump _pump = new(program, machine);

    /// <summary>Answers a join.</summary>
    /// <exception cref="InvalidOperationException">The join is refused, and has no answer yet.</exception>
    public async Task JoinAsync(CancellationToken stop)
    {
        if (await RefusalAsync(stop) is { } why)
        {
            throw new InvalidOperationException(why);
        }

        machine.AnswerJoin(refusal: null);
        machine.Pause(Attempt.NotOpen);
    }

    /// <summary>Answers the connection until it closes or moves.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!machine.IsFinished && machine.NextToken is null)
        {
            if (machine.WantsTurn)
            {
                machine.Resume(await RefusalAsync(stop));
            }
            else if (!_pump.Move(server: null))
            {
                await WaitUnlessAskedAsync(stop);
            }
        }
    }

    private Task WaitUnlessAskedAsync(CancellationToken stop) =>
        machine.WantsTurn ? Task.CompletedTask : _pump.WaitAsync(server: null, other: null).WaitAsync(stop);

    /// <summary>Waits for the outcome, unless the program closes its connection. Returns null after a commit.</summary>
    private async Task<string?> RefusalAsync(CancellationToken stop)
    {
        while (outcome is { IsCompleted: false } && !program.HasEnded)
        {
            program.BeginWrite(machine.ToProgram);
            await _pump.WaitAsync(server: null, outcome).WaitAsync(stop);
            program.Collect();
        }

        return outcome is { IsCompleted: true } ? EndedAttempts.RefusalAfter(await outcome) : Attempt.NotOpen;
    }
}
