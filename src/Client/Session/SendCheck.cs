using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>Rejects a call whose message the manager could not decode (<see cref="MessageCheck"/>).</summary>
internal static class SendCheck
{
    /// <exception cref="CcrRefusedException">The message exceeds a limit. The error is permanent.</exception>
    public static T Checked<T>(this T message)
        where T : SessionMessage => MessageCheck.Of(message) is { } why ? throw new CcrRefusedException(why) : message;
}
