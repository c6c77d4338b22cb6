using System.Diagnostics;
using System.Text;

namespace Ccr.Databases.Testing;

/// <summary>A process of the program LoadApp.</summary>
public sealed class LoadApplication : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly StringBuilder _log = new();
    private readonly Process _process;
    private readonly string _home = Directory.CreateTempSubdirectory("ccr-load-").FullName;

    private LoadApplication(ProcessStartInfo start)
    {
        start.Environment["XDG_DATA_HOME"] = start.Environment["TMPDIR"] = _home;
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += (_, line) =>
        {
            lock (_log)
            {
                _log.AppendLine(line.Data);
            }
        };
        _process.BeginErrorReadLine();
    }

    /// <summary>Where it listens.</summary>
    public Uri Address => _http.BaseAddress!;

    /// <summary>Its warnings and errors so far.</summary>
    public string Log
    {
        get
        {
            lock (_log)
            {
                return _log.ToString();
            }
        }
    }

    /// <summary>Its largest resident size so far.</summary>
    public double PeakMiB
    {
        get
        {
            _process.Refresh();
            return _process.PeakWorkingSet64 / (double)(1 << 20);
        }
    }

    /// <summary>Returns when it is ready. Settings and variables have the form NAME=VALUE.</summary>
    public static async Task<LoadApplication> StartAsync(IEnumerable<string> settings, params string[] variables)
    {
        string program = ThisBuild.OutputOf("Ccr.LoadApp", "Ccr.LoadApp.dll");
        LoadApplication app = new(
            new ProcessStartInfo("env", [.. variables, "dotnet", program, "Urls=http://127.0.0.1:0", .. settings])
            {
                WorkingDirectory = Path.GetDirectoryName(program),
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            });
        try
        {
            string? address = await app._process.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromMinutes(2));
            app._http.BaseAddress = new Uri(address ?? throw new InvalidOperationException($"It ended: {app.Log}"));
            return app;
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the body of a successful response.</summary>
    public Task<string> GetAsync(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _http.Dispose();
        Directory.Delete(_home, recursive: true);
    }
}
