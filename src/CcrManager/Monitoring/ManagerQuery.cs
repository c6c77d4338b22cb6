using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Monitoring;

/// <summary>One query to the manager, as ccrctl sends it. No session stays open between two queries.</summary>
internal sealed class ManagerQuery : ISessionEvents
{
    /// <summary>Longer than the manager waits for a database.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(9);

    /// <summary>Returns the first part of the answer, or why there is none.</summary>
    public static async Task<(TAnswer? Answer, string? Error)> AskAsync<TAnswer, TRequest>(
        string socket, Func<long, TRequest> request)
        where TAnswer : SessionMessage
        where TRequest : SessionMessage, IReferenceMessage
    {
        using CancellationTokenSource late = new(Timeout);
        try
        {
            ManagerSession session = await ManagerSession.ConnectAsync(
                socket, SessionRole.Operator, "console", new ManagerQuery(), TimeProvider.System, late.Token)
                .ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                return await session.RequestAsync(request(session.NextReference()), late.Token).ConfigureAwait(false)
                    is TAnswer answer ? (answer, null) : (null, "The manager sent an unexpected response.");
            }
        }
        catch (OperationCanceledException)
        {
            return (null, $"The manager did not respond within {Timeout.TotalSeconds} s.");
        }
        catch (Exception e) when (e is IOException or CcrException or SessionLostException)
        {
            return (null, e.Message);
        }
    }

    void ISessionEvents.OnMessage(ManagerSession session, SessionMessage message)
    {
    }

    void ISessionEvents.OnLost(ManagerSession session, string reason)
    {
    }
}
