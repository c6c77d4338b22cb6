using Ccr.Client;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Http;

/// <summary>Keeps what a request is answered while it goes to the caller.</summary>
internal sealed class AnswerRecorder(HttpContext http) : IAnswerRecorder
{
    private const string ClosedEarly =
        "The caller has closed a response before its end, which has cancelled the handler. Read the response to its "
        + "end, request fewer items, or send the request under CcrAmbient.EnterNothing().";

    private readonly string _attempt = http.Request.Headers[ResponseMarks.AttemptHeader].ToString();
    private readonly string _credentials = http.Request.Headers.Authorization.ToString();
    private TransactionContext.Subordinate? _entered;
    private (int Status, bool IsProvisional)? _ended;
    private volatile bool _isCut;

    /// <inheritdoc/>
    public IKeptAnswer? Kept { get; private set; }

    /// <summary>
    /// A request that was redirected has the number of the first, and is another. Scheme, host and path base are no
    /// part of this: they depend on the gateway that an attempt came through.
    /// </summary>
    public string Target => $"{http.Request.Method} {http.Request.Path}{http.Request.QueryString}";

    /// <summary>True when the response asks for another attempt, and the request has not used its branch.</summary>
    public bool IsPostponed => _entered is { IsUsed: false } && http.Response.StatusCode is 408 or 429 or 503;

    /// <inheritdoc/>
    public bool RunsAgainAfter(IKeptAnswer answer) => answer is KeptAnswer kept && kept.Retry switch
    {
        // Other credentials count only after a denial: a gateway may renew its token for each attempt.
        RetryRule.WithOtherCredentials => kept.GivenTo != _credentials,
        // A late copy of the same attempt must not run: its caller may have taken the response as the last word.
        // Nor does a retry of a caller that counts no attempts: with hedging it could miss that this one has worked.
        RetryRule.AsAnotherAttempt => _attempt.Length > 0 && kept.GivenTo != _attempt,
        RetryRule.Always => true,
        _ => false,
    };

    /// <summary>What the response is at this moment; null when the request has not reached the branch.</summary>
    public ResponseKind? KindOfResponse() => _ended switch
    {
        // Outer middleware has failed since, and the work is still in the branch.
        { Status: int status } when http.Response.StatusCode >= 500 && status < 500 => ResponseKind.Unknown,
        { IsProvisional: bool isProvisional } => isProvisional ? ResponseKind.Provisional : ResponseKind.Final,
        _ when _entered is null => null,
        _ => RuleOfResponse() == RetryRule.Never ? ResponseKind.Final : ResponseKind.Provisional,
    };

    /// <summary>
    /// Lets a lost connection stop the handler only once the response has started. Until then a retry may come for the
    /// response, and a handler that stopped halfway would leave half of one. A caller that gives up rolls back.
    /// </summary>
    public CancellationTokenRegistration StopWhenCut(CancellationTokenSource handler, CancellationToken connection) =>
        connection.Register(() =>
        {
            if (http.Response.HasStarted)
            {
                _isCut = true;
                _entered?.Branch.LikelyCause = ClosedEarly;
                handler.Cancel();
            }
        });

    /// <inheritdoc/>
    public async Task RecordAsync(Func<Task> work)
    {
        _entered = TransactionContext.Locate().Request;
        IHttpResponseBodyFeature before = http.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using CopiedStream copy = new(before.Stream);
        StreamResponseBodyFeature both = new(copy, before);
        http.Features.Set<IHttpResponseBodyFeature>(both);
        try
        {
            await work().ConfigureAwait(false);
            copy.IsFlushed = false;
            await both.Writer.CompleteAsync().ConfigureAwait(false); // sends what was written there alone
            RetryRule retry = RuleOfResponse();
            _ended = (http.Response.StatusCode, retry != RetryRule.Never);
            if (copy.Copied is { } body && (!_isCut || body.Length == http.Response.ContentLength))
            {
                Kept = KeptAnswer.Of(http.Response, body) with
                {
                    Retry = retry,
                    Branch = _entered?.Branch,
                    GivenTo = retry == RetryRule.WithOtherCredentials ? _credentials : _attempt,
                };
            }
        }
        finally
        {
            http.Features.Set(before);
        }
    }

    /// <inheritdoc/>
    public Task GiveAsync(IKeptAnswer answer, CancellationToken cancellation)
    {
        KeptAnswer kept = (KeptAnswer)answer;
        _ended = (kept.Status, kept.Retry != RetryRule.Never);
        http.Features.Get<ResponseMarker>()?.Branch = kept.Branch;
        return kept.GiveAsync(http.Response, cancellation);
    }

    private RetryRule RuleOfResponse() => IsPostponed ? RetryRule.AsAnotherAttempt : http.Response.StatusCode switch
    {
        401 or 403 => RetryRule.WithOtherCredentials,
        301 or 302 or 303 or 307 or 308 when _entered is { IsUsed: false } => RetryRule.Always,
        _ => RetryRule.Never,
    };
}
