using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Http;

/// <summary>Keeps what a request is answered while it goes to the caller.</summary>
internal sealed class AnswerRecorder(HttpContext http) : IAnswerRecorder
{
    /// <inheritdoc/>
    public IKeptAnswer? Kept { get; private set; }

    /// <summary>A request that was sent on to another address has the number of the first, and is another.</summary>
    public string Target => $"{http.Request.Method} {http.Request.GetEncodedUrl()}";

    /// <summary>Other credentials alone make no other request: a gateway may renew its token for each try.</summary>
    public bool MeetsChallenge(IKeptAnswer answer) =>
        answer is KeptAnswer { Denied: { } denied } && denied != http.Request.Headers.Authorization.ToString();

    /// <inheritdoc/>
    public async Task RecordAsync(Func<Task> work)
    {
        IHttpResponseBodyFeature before = http.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using CopiedStream copy = new(before.Stream);
        StreamResponseBodyFeature both = new(copy, before);
        http.Features.Set<IHttpResponseBodyFeature>(both);
        try
        {
            await work().ConfigureAwait(false);
            copy.IsFlushed = false;
            await both.Writer.CompleteAsync().ConfigureAwait(false); // sends what was written there alone
            Kept = copy.Copied is { } body ? KeptAnswer.Of(http.Response, body) : null;
        }
        finally
        {
            http.Features.Set(before);
        }
    }

    /// <inheritdoc/>
    public Task GiveAsync(IKeptAnswer answer, CancellationToken cancellation) =>
        ((KeptAnswer)answer).GiveAsync(http.Response, cancellation);
}
