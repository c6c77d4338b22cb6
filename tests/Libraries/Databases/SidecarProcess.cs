using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>A running ccr-sidecar, with ports and a directory of its own.</summary>
public sealed class SidecarProcess : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-sidecar-");
    private readonly int _listenPort = KeptPort.Take(), _healthPort = KeptPort.Take();
    private readonly string[] _settings;
    private string _earlierLog = "";

    private SidecarProcess(string application, string[] settings)
    {
        bool serves = settings.Any(one => one.StartsWith("Ccr:ServeAs=", StringComparison.Ordinal));
        _settings =
        [
            $"Ccr:Application={application}", $"Sidecar:Control={Socket}", $"Sidecar:PostgreSql={PostgreSqlPort}",
            $"Sidecar:Calls={CallsPort}", $"Sidecar:Health={HealthUrl}", $"Sidecar:Listen={(serves ? Url : "")}",
            .. settings,
        ];
    }

    public static string Program { get; } = ThisBuild.OutputOf("Ccr.Sidecar", "ccr-sidecar");

    public string Socket => Path.Combine(_folder.FullName, "ccr.sock");

    public int PostgreSqlPort { get; } = KeptPort.Take();

    public int CallsPort { get; } = KeptPort.Take();

    /// <summary>Where callers reach the service, if the settings have Ccr:ServeAs.</summary>
    public string Url => $"http://127.0.0.1:{_listenPort}/";

    public string HealthUrl => $"http://127.0.0.1:{_healthPort}/";

    public TestProcess Process { get; private set; } = null!;

    /// <summary>The log of all starts.</summary>
    public string Log => _earlierLog + Process.Error;

    /// <summary>The variables of a program that uses this sidecar.</summary>
    public Dictionary<string, string?> Environment => new() { ["CCR_SOCKET"] = Socket };

    /// <param name="application">The application's name.</param>
    /// <param name="settings">
    /// Further settings, each as KEY=VALUE. They replace the usual ones. Those that begin with
    /// DOTNET_ are variables.
    /// </param>
    public static async Task<SidecarProcess> StartAsync(string application, params string[] settings)
    {
        SidecarProcess sidecar = new(application, settings);
        try
        {
            await sidecar.StartAgainAsync();
            return sidecar;
        }
        catch
        {
            await sidecar.DisposeAsync();
            throw;
        }
    }

    public async Task StartAgainAsync()
    {
        _earlierLog += Process?.Error;
        Process?.Dispose();
        ILookup<bool, string> isVariable =
            _settings.ToLookup(one => one.StartsWith("DOTNET_", StringComparison.Ordinal));
        Process = new TestCommand(["env", .. isVariable[true], Program, .. isVariable[false].Select(one => $"--{one}")])
        {
            Directory = _folder.FullName,
            Environment = new() { ["TMPDIR"] = _folder.FullName },
            Limit = TimeSpan.FromSeconds(90),
        }.Start();
        while (await Process.ReadErrorLineAsync() is { } line)
        {
            if (line.Contains("The sidecar is ready", StringComparison.Ordinal))
            {
                return;
            }
        }

        throw new InvalidOperationException($"The sidecar did not start: {await Process.WaitAsync()}");
    }

    public Task KillAsync() => Process.KillAsync();

    public ValueTask DisposeAsync()
    {
        Process?.Dispose();
        _folder.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }
}
