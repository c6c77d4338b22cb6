using System.Runtime.InteropServices;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// Handles SIGTERM for 'up'. A program that runs here is switched over or stopped. Any other step is cancelled.
/// </summary>
internal sealed class ArtemisService : IDisposable
{
    private readonly Terminal _terminal;
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _cancelling;
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration _interrupt;
    private readonly ProgramSignals _ignored = ProgramSignals.IgnoreReloads(hangUpToo: true);
    private volatile GroupLifecycle? _running;
    private Task? _shutdown;

    public ArtemisService(Terminal terminal, CancellationToken cancellation)
    {
        (_terminal, _cancelling) = (terminal, CancellationTokenSource.CreateLinkedTokenSource(cancellation));
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
        {
            context.Cancel = true;
            lock (_lock)
            {
                _shutdown ??= _running is null ? _cancelling.CancelAsync() : ShutDownAsync(_running);
            }
        });
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => _running?.Interrupt());
    }

    public CancellationToken Cancellation => _cancelling.Token;

    public required CrashLoop CrashLoop { get; init; }

    public bool AcceptsLoss { get; init; }

    /// <summary>Of the program that the last step has run, or null.</summary>
    public GroupLifecycle? Ended { get; private set; }

    /// <summary>The program is about to be started.</summary>
    public void Launching(CheckpointServer server)
    {
        CrashLoop.Launching(server.Store.Read(state => state.LastNumber));
        lock (_lock)
        {
            Cancellation.ThrowIfCancellationRequested();
            _running = server.Lifecycle;
        }
    }

    /// <summary>A step has ended. Returns whether the service is shutting down.</summary>
    public async Task<bool> EndStepAsync()
    {
        lock (_lock)
        {
            Ended = _running;
            _running = null;
        }

        await (_shutdown ?? Task.CompletedTask);
        return _shutdown is not null;
    }

    public void Dispose()
    {
        _terminate.Dispose();
        _interrupt.Dispose();
        _ignored.Dispose();
        _cancelling.Dispose();
    }

    private async Task ShutDownAsync(GroupLifecycle lifecycle)
    {
        try
        {
            _terminal.Error.WriteLine($"ccrctl: {await lifecycle.ShutDownAsync()}");
        }
        catch (CheckpointFailedException failed)
        {
            _terminal.Error.WriteLine($"ccrctl: {failed.Message}");
        }
    }
}
