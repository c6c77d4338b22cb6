using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Http;

/// <summary>
/// Runs the OnStarting and OnCompleted callbacks of a joined request in the context that has registered them. The web
/// server calls them after the middleware has returned, where their work would silently miss the transaction.
/// </summary>
internal sealed class ResponseCallbacks(IHttpResponseFeature inner) : IHttpResponseFeature
{
    public int StatusCode { get => inner.StatusCode; set => inner.StatusCode = value; }

    public string? ReasonPhrase { get => inner.ReasonPhrase; set => inner.ReasonPhrase = value; }

    public IHeaderDictionary Headers { get => inner.Headers; set => inner.Headers = value; }

    [Obsolete("Use IHttpResponseBodyFeature.Stream instead.")]
    public Stream Body { get => inner.Body; set => inner.Body = value; }

    public bool HasStarted => inner.HasStarted;

    public static void AddTo(HttpContext http) => http.Features.Set<IHttpResponseFeature>(
        new ResponseCallbacks(http.Features.GetRequiredFeature<IHttpResponseFeature>()));

    public void OnStarting(Func<object, Task> callback, object state) => inner.OnStarting(Bound(callback), state);

    public void OnCompleted(Func<object, Task> callback, object state) => inner.OnCompleted(Bound(callback), state);

    private static Func<object, Task> Bound(Func<object, Task> callback) =>
        ExecutionContext.Capture() is not { } context ? callback : state =>
        {
            Task running = Task.CompletedTask;
            ExecutionContext.Run(context, _ => running = callback(state), null);
            return running;
        };
}
