using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// A request in progress to a Server. A resource library creates it before sending, and completes it when the response
/// arrives. If it is disposed of without a response, its effect is unknown, and the transaction can only roll back.
/// </summary>
public sealed class ActionRequest : IDisposable
{
    private static readonly Refusal NoAnswer = new(
        RefusalCode.AssociationLost,
        "A request to a Server got no response, so its effect is unknown and the transaction was rolled back. Retry as "
        + "a new transaction.");

    private readonly AtomicAction _action;
    private RequestNumber? _number;
    private int _ended;

    internal ActionRequest(AtomicAction action) => _action = action;

    /// <summary>
    /// Returns the context for this request. The Server executes it once, however often it arrives. Each request needs
    /// its own context.
    /// </summary>
    /// <param name="context">From <see cref="AtomicAction.RequestContextAsync"/>.</param>
    public RequestContext Numbered(RequestContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return RequestProof.Numbered(context, _number ??= _action.AtServers.Numbers.Next());
    }

    /// <summary>
    /// Sends the request and waits for the response. The wait ends shortly after the transaction is rolled back,
    /// because an unresponsive Server may never answer.
    /// </summary>
    /// <param name="ask">Sends the request and waits until the token is cancelled.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="CcrRefusedException">The transaction was rolled back meanwhile.</exception>
    public async Task<T> WaitAsync<T>(Func<CancellationToken, Task<T>> ask, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(ask);
        using CancellationTokenSource late = new(Timeout.InfiniteTimeSpan, _action.Client.Time);
        using CancellationTokenRegistration soon = _action.State.Undone.UnsafeRegister(
            static wait => FailureRace.WaitForResponse((CancellationTokenSource)wait!), late);
        return await WaitAsync(ask, late.Token, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for something that is needed to send the request, such as a connection. The wait ends as soon as the
    /// transaction is rolled back.
    /// </summary>
    /// <param name="open">Opens the connection, until the token is cancelled.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="CcrRefusedException">The transaction was rolled back meanwhile.</exception>
    internal Task<T> WaitToSendAsync<T>(Func<CancellationToken, Task<T>> open, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(open);
        return WaitAsync(open, _action.State.Undone, cancellation);
    }

    /// <summary>Records that the Server has responded, with a result or with an error.</summary>
    public void Answered() => End(null);

    /// <summary>Records that the effect of the request is unknown. The transaction becomes rollback-only.</summary>
    /// <param name="why">The reason to report, or null for a generic one.</param>
    internal void Unknown(Refusal? why = null) => End(why ?? NoAnswer);

    /// <summary>Calls <see cref="Unknown"/>, unless the request has completed.</summary>
    public void Dispose() => End(NoAnswer);

    private async Task<T> WaitAsync<T>(
        Func<CancellationToken, Task<T>> ask, CancellationToken over, CancellationToken cancellation)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, over);
        try
        {
            return await ask(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
            when (over.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new CcrRefusedException(_action.RolledBackBecause ?? NoAnswer, e);
        }
    }

    private void End(Refusal? unknown)
    {
        if (Interlocked.Exchange(ref _ended, 1) == 0)
        {
            _action.State.EndRequest(unknown);
            if (_number is not null)
            {
                _action.AtServers.Numbers.Over(_number);
            }
        }
    }
}
