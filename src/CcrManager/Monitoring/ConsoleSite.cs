using System.Net;
using Ccr.CcrManager;
using Ccr.Client.Watching;

namespace Ccr.Monitoring;

/// <summary>The console's files and data. It only reads, and does nothing while no page is open.</summary>
internal sealed class ConsoleSite(IConsoleSource source, IEnumerable<IConsoleSection> sections, TimeProvider time)
    : IConsoleSite, IDisposable
{
    private static readonly TimeSpan SharedFor = TimeSpan.FromSeconds(1);

    private readonly ActivityRecorder _activity = new(source.IsApplication, time);
    private readonly SlowPart _branches = new(time);
    private readonly Lock _lock = new();
    private (long At, Task<EndpointResponse> Response)? _state;

    public Task<EndpointResponse> GetAsync(string path, string query, CancellationToken cancellation) => path switch
    {
        "api/state" => StateAsync().WaitAsync(cancellation),
        "api/activity" => Task.FromResult(Json.Response(_activity.Read())),
        "api/trace" => TraceDocument.ReadAsync(source, _activity, IdOf(query)).WaitAsync(cancellation),
        _ => Task.FromResult(FileOf(path.Length == 0 ? "index.html" : path)),
    };

    public void Dispose() => _activity.Dispose();

    private static string IdOf(string query) => WebUtility.UrlDecode(
        query.TrimStart('?').Split('&').FirstOrDefault(one => one.StartsWith("id=", StringComparison.Ordinal))?[3..]
        ?? "").Trim();

    private static EndpointResponse FileOf(string name)
    {
        using Stream? file = typeof(ConsoleSite).Assembly.GetManifestResourceStream("page/" + name);
        if (file is null)
        {
            return EndpointResponse.Text(404, "There is no such page.");
        }

        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        string type = Path.GetExtension(name) switch
        {
            ".html" => "text/html",
            ".css" => "text/css",
            ".svg" => "image/svg+xml",
            _ => "text/javascript",
        };
        return new EndpointResponse(200, type + "; charset=utf-8", content);
    }

    /// <summary>All open pages share one reading, so the load on the databases does not grow with them.</summary>
    private Task<EndpointResponse> StateAsync()
    {
        lock (_lock)
        {
            if (_state is not { } state || (state.Response.IsCompleted && time.GetElapsedTime(state.At) >= SharedFor))
            {
                _state = state =
                    (time.GetTimestamp(), Task.Run(() => StateDocument.ReadAsync(source, sections, _branches)));
            }

            return state.Response;
        }
    }
}
