using System.Collections.Concurrent;
using System.Reflection;

namespace Ccr.Runtime.Tests;

/// <summary>A process of a sample, with its own appsettings.json and the settings of a test on top.</summary>
internal sealed class Sample(string project, params string[] settings) : IAsyncDisposable
{
    private const string Listening = "Now listening on: ";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly HttpClient _http = new();
    private readonly ConcurrentQueue<string> _lines = new();
    private TestProcess? _process;

    public Uri Address { get; private set; } = null!;

    /// <summary>The commands in the console piece of a sample's README, each with what it prints.</summary>
    public static (string[] Words, string Prints)[] SessionOf(string folder)
    {
        string samples = typeof(Sample).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .Single(one => one.Key == "Samples").Value!;
        string page = File.ReadAllText(Path.Combine(samples, folder, "README.md")).ReplaceLineEndings("\n");
        string[] steps = page.Split("```console")[1].Split("\n```")[0].Split("\n$ ")[1..];
        Assert.NotEmpty(steps);
        return [.. steps.Select(step => step.Split('\n', 2)).Select(parts => (parts[0].Split(' '), parts[1]))];
    }

    /// <summary>Starts a web application, and waits until it listens.</summary>
    public async Task ServeAsync()
    {
        Start("--urls", "http://127.0.0.1:0");
        Address = new Uri((await LogsAsync(Listening)).Split(Listening)[1]);
    }

    /// <summary>Waits for a line with these words.</summary>
    public async Task<string> LogsAsync(string words)
    {
        string? Said() => _lines.FirstOrDefault(line => line.Contains(words, StringComparison.Ordinal));
        await Until.TrueAsync(
            () => _process!.HasExited || Said() is not null, $"{project}: {words}", (int)Patience.TotalMilliseconds);
        return Said() ?? throw new InvalidOperationException($"{project} has ended: {await _process!.WaitAsync()}");
    }

    /// <summary>Runs a console program to its end; returns what it printed.</summary>
    public async Task<string> RunAsync(params string[] args)
    {
        await Start(args).WaitAsync(Patience);
        return string.Join('\n', _lines).Trim();
    }

    /// <summary>Does what a curl command of a README does.</summary>
    public Task<string> CurlAsync(string[] words) =>
        SendAsync(words.Contains("POST") ? HttpMethod.Post : HttpMethod.Get, words[^1].Split('/', 2)[1]);

    public Task<string> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<string> PostAsync(string path) => SendAsync(HttpMethod.Post, path);

    public async Task KillAsync()
    {
        if (_process is not null)
        {
            await _process.KillAsync();
            await _process.Drained;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process?.Dispose();
        _http.Dispose();
    }

    private TestProcess Start(params string[] args)
    {
        TestCommand start = new(["dotnet", $"{project}.dll", .. args])
        {
            Directory = ThisBuild.OutputOf(project, ""),
            OnOutput = _lines.Enqueue,
        };
        foreach (string[] setting in settings.Select(one => one.Split('=', 2)))
        {
            start.Environment[setting[0].Replace(":", "__", StringComparison.Ordinal)] = setting[1];
        }

        _lines.Clear();
        _process?.Dispose();
        return _process = start.Start();
    }

    private async Task<string> SendAsync(HttpMethod method, string path)
    {
        using HttpRequestMessage request = new(method, new Uri(Address, path));
        using HttpResponseMessage answer = await _http.SendAsync(request);
        Assert.True((int)answer.StatusCode < 500, $"{path}: {answer.StatusCode}\n{string.Join('\n', _lines)}");
        return await answer.Content.ReadAsStringAsync();
    }
}
