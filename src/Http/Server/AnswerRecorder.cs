using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Http;

/// <summary>Keeps what a request is answered while it goes to the caller.</summary>
internal sealed class AnswerRecorder(HttpContext http) : IAnswerRecorder
{
    /// <inheritdoc/>
    public IKeptAnswer? Kept { get; private set; }

    /// <summary>
    /// A request that was sent on to another address, or again with credentials, has the number of the first, and is
    /// another request.
    /// </summary>
    public string Target =>
        $"{http.Request.Method} {http.Request.GetEncodedUrl()} {http.Request.Headers.Authorization}";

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
