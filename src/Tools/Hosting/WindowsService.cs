using System.Runtime.Versioning;
using System.ServiceProcess;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.EventLog;

namespace Ccr.Services.Hosting;

/// <summary>
/// A program under the service control manager of Windows, with the rule of the units for systemd: it is started again
/// after what can pass, and stays stopped when somebody has to correct something. The lifetime of .NET's host knows no
/// such rule, and begins too late to tell of wrong settings.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService : ServiceBase
{
    private const int BadConfiguration = 1610; // ERROR_BAD_CONFIGURATION
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(20);

    private readonly Func<ILoggerProvider, CancellationToken, Task<int>> _run;
    private readonly EventLogLoggerProvider _events;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ended = new();
    private int _code;

    private WindowsService(string program, Func<ILoggerProvider, CancellationToken, Task<int>> run)
    {
        ServiceName = program;
        CanShutdown = true;
        AutoLog = false;
        _run = run;
        _events = new EventLogLoggerProvider(new EventLogSettings { SourceName = program });
    }

    /// <summary>Runs the program, which is given the event log and told when to stop; its exit code.</summary>
    public static int Run(string program, Func<ILoggerProvider, CancellationToken, Task<int>> run)
    {
        using WindowsService service = new(program, run);
        Console.SetError(new LastWords(service._events.CreateLogger(program)));
        Run(service);
        return service._code;
    }

    protected override void OnStart(string[] args) => _ = Task.Run(RunAsync);

    protected override void OnStop()
    {
        _stopping.Cancel();
        _ = _ended.Task.Wait(StopLimit);
    }

    protected override void OnShutdown() => OnStop();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stopping.Dispose();
            _events.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task RunAsync()
    {
        _code = await _run(_events, _stopping.Token).ConfigureAwait(false);
        _ended.SetResult();
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        if (_code == ServiceProgram.ExitFailed)
        {
            Environment.Exit(_code); // Windows restarts a service that ends without having said that it stops
        }

        ExitCode = _code == ServiceProgram.ExitStopped ? 0 : BadConfiguration;
        Stop();
    }

    /// <summary>A service has no standard error: each line for it becomes an event, at once.</summary>
    private sealed class LastWords(ILogger events) : TextWriter
    {
        private readonly StringBuilder _line = new();

        public override Encoding Encoding => Encoding.Unicode;

        public override void Write(char value)
        {
            _line.Append(value);
            if (value == '\n')
            {
                string sentence = _line.ToString().TrimEnd();
                _line.Clear();
                ServiceLog.ServiceFailed(events, sentence);
            }
        }
    }
}
