using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions.Contract;

/// <summary>
/// The atomic-action log of one node. One thread owns it: it appends what the lanes handed over and forces it.
/// Any failure is final: what is durable is then unknown, and the manager stops (unknown is not no).
/// </summary>
internal interface IAtomicActionLog : IDisposable
{
    /// <summary>Who this manager is: the log's identity and this start's epoch, already forced.</summary>
    ManagerIdentity Self { get; }

    /// <summary>The last record that is known to be forced; asked by any thread.</summary>
    long Position => 0;

    /// <summary>
    /// Null when this log goes on from what somebody has seen of it (SEM-6). Otherwise this is an old copy of the log,
    /// and the sentence says what it lacks. Asked by any thread.
    /// </summary>
    string? WhyOld(ManagerIdentity seen) => null;

    /// <summary>Keeps that this is an old copy: no start goes on with it. Asked by any thread, at the end.</summary>
    void GiveUp(string why)
    {
    }

    /// <summary>
    /// What was live when the log was opened, oldest first. Empty after <see cref="Recovered"/> was read once.
    /// </summary>
    IReadOnlyList<LogContent> Recovered { get; }

    /// <summary>True while new actions are to be refused: the log is near its limit (SEM-19).</summary>
    bool IsFull { get; }

    /// <summary>Appends a record; it is durable only after the next <see cref="Force"/>.</summary>
    /// <exception cref="LogFailedException">The log can be trusted no more.</exception>
    void Append(LogContent content);

    /// <summary>Makes all that was appended durable. Returns only when it is.</summary>
    /// <exception cref="LogFailedException">What is durable is unknown.</exception>
    void Force();
}

/// <summary>An append or a force failed, or the log could not be opened; the message says what to do.</summary>
internal sealed class LogFailedException : Exception
{
    /// <inheritdoc/>
    public LogFailedException()
    {
    }

    /// <inheritdoc/>
    public LogFailedException(string message)
        : base(message)
    {
    }

    /// <inheritdoc/>
    public LogFailedException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    /// <summary>What is damaged or missing in the log's files. Null for every other failure.</summary>
    public string? Damage { get; private init; }

    /// <summary>The failure of a log whose files could be read, and lack something.</summary>
    public static LogFailedException Damaged(string damage, string advice) =>
        new($"{damage} {advice}") { Damage = damage };
}
