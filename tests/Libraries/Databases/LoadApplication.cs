using System.Diagnostics;

namespace Ccr.Databases.Testing;

/// <summary>A process of the program load of tests/Programs/TestApp.</summary>
public sealed class LoadApplication : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly TestProcess _process;
    private readonly string _home = Directory.CreateTempSubdirectory("ccr-load-").FullName;

    private LoadApplication(TestCommand command)
    {
        command.Environment["XDG_DATA_HOME"] = command.Environment["TMPDIR"] = _home;
        _process = command.Start();
    }

    /// <summary>Where it listens.</summary>
    public Uri Address => _http.BaseAddress!;

    /// <summary>Its warnings and errors so far.</summary>
    public string Log => _process.Error;

    /// <summary>Its largest resident size so far.</summary>
    public double PeakMiB
    {
        get
        {
            using var running = Process.GetProcessById(_process.Id);
            return running.PeakWorkingSet64 / (double)(1 << 20);
        }
    }

    /// <summary>Returns when it is ready. Settings and variables have the form NAME=VALUE.</summary>
    public static async Task<LoadApplication> StartAsync(IEnumerable<string> settings, params string[] variables)
    {
        string program = ThisBuild.OutputOf("Ccr.TestApp", "Ccr.TestApp.dll");
        LoadApplication app = new(
            new TestCommand(["env", .. variables, "dotnet", program, "load", "Urls=http://127.0.0.1:0", .. settings])
            {
                Directory = Path.GetDirectoryName(program),
                Environment = { ["DOTNET_gcServer"] = "1" }, // the default of ASP.NET Core
            });
        try
        {
            app._http.BaseAddress = new Uri(await app._process.ExpectLineAsync(limit: TimeSpan.FromMinutes(2)));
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
        await _process.KillAsync();
        _process.Dispose();
        _http.Dispose();
        Directory.Delete(_home, recursive: true);
    }
}
