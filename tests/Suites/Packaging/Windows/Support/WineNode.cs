using Ccr.Demo;

namespace Ccr.Windows.Support;

/// <summary>A ccr-node under wine, which can be started again.</summary>
internal sealed class WineNode(Wine wine, string name, params string[] more) : IDisposable
{
    private readonly int _port = KeptPort.Take();
    private Running? _process;

    public string Data => $@"C:\Ccr Büro\{name}-{_port}";

    /// <summary>The arguments by which another node knows this one.</summary>
    public string[] AsPeer => ["--peer", $"{name}=127.0.0.1:{_port}"];

    public Running Process => _process ?? throw new InvalidOperationException($"{name} was not started.");

    /// <summary>Kills it where it runs, and starts it.</summary>
    public Task StartAsync(string? failpoint = null)
    {
        _process?.Dispose();
        _process = wine.Start(
            ["ccr-node", "--node", name, "--data", Data, "--listen", $"127.0.0.1:{_port}", .. more],
            ("CCR_FAILPOINT", failpoint));
        return _process.SaysAsync("Ctrl-C stops");
    }

    public Task<string> CtlAsync(params string[] args) => wine.RunAsync(["ccrctl", "--data", Data, .. args]);

    public string Read(string file) => File.ReadAllText(wine.OnLinux($@"{Data}\files\{file}")).Trim();

    public void Dispose() => _process?.Dispose();
}
