using System.Net.Sockets;
using Ccr.Demo;

namespace Ccr.Contract.Support;

/// <summary>One of Ccr's programs as a process. A service reports its start as it does to systemd.</summary>
internal sealed class RunningProgram : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private readonly Socket _notifications = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly ServiceProcess _process;
    private readonly string _log;

    /// <param name="directory">The working directory.</param>
    /// <param name="command">The program's name and its arguments.</param>
    /// <param name="variables">Environment variables, as NAME=VALUE.</param>
    internal RunningProgram(string directory, string[] command, params string[] variables)
    {
        _log = Path.Combine(directory, Path.GetRandomFileName());
        _notifications.Bind(new UnixDomainSocketEndPoint(_log + ".sock"));
        string program = Path.Combine(AppContext.BaseDirectory, command[0] + ".dll");
        _process = ServiceProcess.Start(
            [
                "env", "-C", directory, $"NOTIFY_SOCKET={_log}.sock", .. variables, ThisBuild.Dotnet, program,
                .. command[1..],
            ],
            null, _log);
    }

    /// <summary>Standard output and standard error so far.</summary>
    internal string Output => File.ReadAllText(_log);

    internal bool HasExited => _process.HasExited;

    /// <summary>True when the service is ready, false if it exits first.</summary>
    internal async Task<bool> StartsAsync()
    {
        Task ready = _notifications.ReceiveAsync(new byte[256]);
        return await Task.WhenAny(ready, _process.Exited).WaitAsync(Limit) == ready;
    }

    internal async Task<int> ExitCodeAsync()
    {
        await _process.Exited.WaitAsync(Limit);
        return _process.ExitCode;
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    internal async Task<int> StopAsync()
    {
        TestProcess.Signal(_process.Id, "TERM");
        return await ExitCodeAsync();
    }

    public void Dispose()
    {
        _process.Dispose();
        _notifications.Dispose();
    }
}
