using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// A failure whose message already names the cause. It never proves that a statement had no effect.
/// </summary>
internal sealed class ExplainedException(RefusalCode code, string message, Exception? inner = null)
    : InvalidOperationException(message, inner)
{
    public Refusal Refusal => new(code, Message);
}
