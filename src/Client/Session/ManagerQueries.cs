using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Sends requests to the manager in an operator session: queries about its log, and requests to resolve transactions.
/// </summary>
internal sealed class ManagerQueries(Func<string> socket, TimeProvider time) : ISessionEvents, IAsyncDisposable
{
    private readonly SemaphoreSlim _sessionLock = new(1);
    private ManagerSession? _session;

    public ManagerQueries(string socket, TimeProvider time)
        : this(() => socket, time)
    {
    }

    /// <summary>Sends a request, and returns the response. The factory gets the request's reference number.</summary>
    /// <exception cref="CcrRefusedException">The manager rejects the request.</exception>
    /// <exception cref="IOException">The manager is unreachable, or its response is unexpected.</exception>
    public async Task<TResponse> AskAsync<TResponse, TRequest>(Func<long, TRequest> request, CancellationToken cancel)
        where TResponse : SessionMessage
        where TRequest : SessionMessage, IReferenceMessage
    {
        ManagerSession session = await SessionAsync(cancel).ConfigureAwait(false);
        try
        {
            return await session.RequestAsync(request(session.NextReference()), cancel).ConfigureAwait(false)
                as TResponse ?? throw new IOException("The manager sent an unexpected response.");
        }
        catch (SessionLostException e)
        {
            throw new IOException($"The session with the manager ended. {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            session.Close("The databases are stopping.");
            await session.DisposeAsync().ConfigureAwait(false);
        }

        _sessionLock.Dispose();
    }

    /// <inheritdoc/>
    void ISessionEvents.OnMessage(ManagerSession session, SessionMessage message)
    {
    }

    /// <inheritdoc/>
    void ISessionEvents.OnLost(ManagerSession session, string reason)
    {
    }

    /// <summary>The current session, which is opened if there is none.</summary>
    public async Task<ManagerSession> SessionAsync(CancellationToken cancel)
    {
        await _sessionLock.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            if (_session is not { IsLost: false })
            {
                if (_session is { } lost)
                {
                    _session = null;
                    await lost.DisposeAsync().ConfigureAwait(false);
                }

                _session = await ManagerSession.ConnectAsync(
                    socket(), SessionRole.Operator, "databases", this, time, cancel).ConfigureAwait(false);
            }

            return _session;
        }
        finally
        {
            _sessionLock.Release();
        }
    }
}
