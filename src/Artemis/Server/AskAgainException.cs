namespace Ccr.Artemis;

/// <summary>A try for a checkpoint has failed, and the next one may not; the message says why.</summary>
internal sealed class AskAgainException(Failure why, string message) : Exception(message)
{
    internal Failure Why { get; } = why;
}
