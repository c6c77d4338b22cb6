using System.IO.Pipelines;
using Ccr.ApplicationSimulation.World;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>One request at a <see cref="WebServer"/>, with the features that Kestrel gives to the pipeline.</summary>
internal sealed class WebExchange(ConnectionEnd end, WebRequest request) : HttpResponseFeature,
    IHttpResponseBodyFeature, IHttpRequestLifetimeFeature, IHttpMaxRequestBodySizeFeature, IHttpBodyControlFeature
{
    private readonly Stack<Func<Task>> _onStarting = [], _onCompleted = [];
    private readonly CancellationTokenSource _aborted = new();
    private bool _hasStarted, _isComplete;
    private long _written;

    public override bool HasStarted => _hasStarted;

    public Stream Stream => field ??= new SentBody(this);

    public PipeWriter Writer => field ??= PipeWriter.Create(Stream, new(leaveOpen: true));

    public CancellationToken RequestAborted { get; set; }

    public bool IsReadOnly => false;

    public long? MaxRequestBodySize { get; set; }

    public bool AllowSynchronousIO { get; set; }

    public async Task RunAsync<TContext>(IHttpApplication<TContext> application)
        where TContext : notnull
    {
        RequestAborted = _aborted.Token;
        _ = AbortAtCloseAsync();
        TContext context = application.CreateContext(CreateFeatures());
        try
        {
            await application.ProcessRequestAsync(context);
            await CompleteAsync();
        }
        catch (Exception e) when (Workload.IsExpected(e))
        {
            // Kestrel runs no OnStarting callback for its own 500, and breaks off a response that has started.
            if (!_hasStarted)
            {
                _onStarting.Clear();
                Headers.Clear();
                StatusCode = StatusCodes.Status500InternalServerError;
                await CompleteAsync();
            }
        }

        await RunAllAsync(_onCompleted);
        application.DisposeContext(context, null);
    }

    public override void OnStarting(Func<object, Task> callback, object state) =>
        _onStarting.Push(() => callback(state));

    public override void OnCompleted(Func<object, Task> callback, object state) =>
        _onCompleted.Push(() => callback(state));

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!_hasStarted)
        {
            await RunAllAsync(_onStarting);
            _hasStarted = ((HeaderDictionary)Headers).IsReadOnly = true;
            end.Send(new ResponseHead(StatusCode, CopyOf(Headers)));
        }
    }

    public async Task CompleteAsync()
    {
        await StartAsync();
        if (!_isComplete)
        {
            _isComplete = true;
            end.Send(Chunk.Last);
        }
    }

    public void Abort() => end.Dispose();

    public void DisableBuffering()
    {
    }

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    private static HeaderDictionary CopyOf(IHeaderDictionary headers) =>
        new(headers.ToDictionary(StringComparer.OrdinalIgnoreCase));

    private static async Task RunAllAsync(Stack<Func<Task>> callbacks)
    {
        while (callbacks.TryPop(out Func<Task>? callback))
        {
            await callback();
        }
    }

    private FeatureCollection CreateFeatures()
    {
        FeatureCollection features = new();
        features.Set<IHttpRequestFeature>(new HttpRequestFeature
        {
            Protocol = HttpProtocol.Http11,
            Scheme = "http",
            Method = request.Method,
            Path = request.Path,
            Headers = CopyOf(request.Headers),
            Body = new MemoryStream(request.Body),
        });
        features.Set<IHttpResponseFeature>(this);
        features.Set<IHttpResponseBodyFeature>(this);
        features.Set<IHttpRequestLifetimeFeature>(this);
        features.Set<IHttpMaxRequestBodySizeFeature>(this);
        features.Set<IHttpBodyControlFeature>(this);
        return features;
    }

    private async Task AbortAtCloseAsync()
    {
        await HttpSender.NextAsync(end);
        await (_isComplete ? Task.CompletedTask : _aborted.CancelAsync());
    }

    private async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel)
    {
        await StartAsync(cancel);
        if (!bytes.IsEmpty)
        {
            end.Send(new Chunk(bytes.ToArray()));
        }

        await ((_written += bytes.Length) == Headers.ContentLength ? CompleteAsync() : Task.CompletedTask);
    }

    private sealed class SentBody(WebExchange exchange) : BodyStream
    {
        public override bool CanRead => false;

        public override Task FlushAsync(CancellationToken cancellationToken) => exchange.StartAsync(cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken) =>
            exchange.WriteAsync(buffer, cancellationToken);
    }
}
