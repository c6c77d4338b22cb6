namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>How far a connection's stay in one session has come, and whether the connection has its turn.</summary>
/// <param name="driver">What the connection keeps between its stays.</param>
/// <param name="token">The token that the connection has joined by a statement, or an empty one.</param>
internal sealed class Stay(DriverState driver, string token)
{
    public const string EndedCode = "25000", LimitCode = "54000";

    private volatile Phase _phase = driver.IsGreeted ? Phase.Open : Phase.Starting;

    public DriverState Driver => driver;

    public string Token => token;

    public MessageBuffer ToProgram => driver.ToProgram;

    /// <summary>True in the connection's own session. There, transaction control and errors are the server's.</summary>
    public bool IsHome => driver.Home is not null && token == "";

    /// <summary>After a join, it is the branch's only from the first turn on.</summary>
    public SharedSession Session { get; set; } = driver.Start.Session;

    public MessageRest ProgramRest { get; } = new();

    public MessageRest ServerRest { get; } = new();

    public Phase Phase
    {
        get => _phase;
        set => _phase = value;
    }

    /// <summary>True once no further message of the program reaches the server. Other connections read it.</summary>
    public bool IsClosed => _phase >= Phase.Closing;

    public bool IsDetached => _phase == Phase.Detached;

    /// <summary>The error for each statement after the end of the stay.</summary>
    public (string Code, string Text) Refusal { get; set; } = (EndedCode, Attempt.NotOpen);

    /// <inheritdoc cref="SessionMachine.Violation"/>
    public string? Violation { get; set; }

    /// <inheritdoc cref="SessionMachine.BrokenBecause"/>
    public string? BrokenBecause { get; private set; }

    /// <inheritdoc cref="SessionMachine.IsFinished"/>
    public bool IsFinished { get; set; }

    public bool HasTurn { get; set; }

    /// <inheritdoc cref="SessionMachine.WantsTurn"/>
    public bool WantsTurn { get; set; }

    /// <inheritdoc cref="SessionMachine.BlockedBecause"/>
    public string? BlockedBecause { get; set; }

    public Verdict AskForTurn()
    {
        WantsTurn = true;
        return Verdict.Wait;
    }

    /// <summary>The session cannot be used any more.</summary>
    public void Break(string why)
    {
        Finish("08006", why);
        (BrokenBecause, _phase) = (BrokenBecause ?? why, Phase.Detached);
    }

    /// <summary>Ends the program's connection with an error.</summary>
    public void Finish(string code, string why)
    {
        if (!IsFinished && !ServerRest.IsPassing)
        {
            ToProgram.AddReport("FATAL", code, why);
        }

        IsFinished = true;
    }

    /// <summary>Fails the transaction. The program's next statement gets the reason.</summary>
    public void Refuse(string code, string why)
    {
        Violation ??= why;
        Stop(code, why);
    }

    /// <summary>Passes no further message on.</summary>
    public void Stop(string code, string why)
    {
        if (_phase == Phase.Starting)
        {
            Finish(code, why);
        }

        if (!IsClosed)
        {
            (Refusal, _phase) = ((code, why), Phase.Closing);
        }

        (WantsTurn, BlockedBecause) = (false, null);
    }
}

internal enum Phase
{
    Starting,
    Open,
    Closing,
    Detached,
}

/// <summary>What happens to a message of the program.</summary>
internal enum Verdict
{
    Wait,
    Pass,
    Drop,
}
