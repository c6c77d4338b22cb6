using Ccr.Demo;
using Ccr.Windows.Support;

namespace Ccr.Platforms.Support;

/// <summary>A ccr-node on some platform, which can be started again, and the ccrctl of that platform.</summary>
internal abstract class NodeProgram(string name, string[] more) : IDisposable
{
    private Running? _process;

    public abstract string Data { get; }

    /// <summary>The exit code after a failpoint.</summary>
    public abstract int Killed { get; }

    /// <summary>The arguments by which another node knows this one.</summary>
    public string[] AsPeer => ["--peer", $"{Name}=127.0.0.1:{Port}"];

    public Running Process => _process ?? throw new InvalidOperationException($"{Name} was not started.");

    protected string Name { get; } = name;

    protected int Port { get; } = KeptPort.Take();

    /// <summary>Kills it where it runs, and starts it.</summary>
    public Task StartAsync(string? failpoint = null)
    {
        _process?.Dispose();
        _process = Start(
            ["ccr-node", "--node", Name, "--data", Data, "--listen", $"127.0.0.1:{Port}", .. more], failpoint);
        return _process.SaysAsync("Ctrl-C stops");
    }

    public Running StartCtl(params string[] args) => Start(["ccrctl", "--data", Data, .. args], failpoint: null);

    public async Task<string> CtlAsync(params string[] args)
    {
        using Running ctl = StartCtl(args);
        return await ctl.EndsAsync();
    }

    /// <summary>.NET would respect the lock of a branch that is in doubt.</summary>
    public string Read(string file) => new TestCommand("cat", PathOf(file)).Run().Output.Trim();

    public void Dispose() => _process?.Dispose();

    /// <summary>Starts one of Ccr's programs by its name.</summary>
    protected abstract Running Start(string[] command, string? failpoint);

    /// <summary>Where the test finds a file of the file Server.</summary>
    protected abstract string PathOf(string file);
}
