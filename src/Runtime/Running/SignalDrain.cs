using System.Runtime.InteropServices;
using Ccr.Client;

namespace Ccr;

/// <summary>
/// In a program without a host, SIGTERM and Ctrl-C end the process at once. This class delays them until the commits in
/// progress have ended, so that no branch stays prepared. It cancels no signal, and a program that handles the signal
/// keeps running.
/// </summary>
internal sealed class SignalDrain : IAsyncDisposable
{
    /// <summary>Docker sends SIGKILL after 10 s.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(8);

    /// <summary>A process that is still alive after this time has handled the signal itself.</summary>
    private static readonly TimeSpan ExitTime = TimeSpan.FromSeconds(1);

    private readonly CcrClient _client;
    private readonly PosixSignalRegistration[] _signals;

    public SignalDrain(CcrClient client)
    {
        _client = client;
        _signals =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Drain),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Drain),
        ];
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_signals, one => one.Dispose());
        return ValueTask.CompletedTask;
    }

    private void Drain(PosixSignalContext signal)
    {
        if (signal.Cancel)
        {
            return;
        }

        TaskCompletionSource returned = new();
        Task drained = DrainAsync(_client.Commits.CloseUntil(ReopenAsync(returned.Task)));
        drained.Wait(WaitMax); // each of these signals has a thread of its own
        returned.SetResult();
    }

    private async Task DrainAsync(Task commits)
    {
        await commits.ConfigureAwait(false);
        await _client.WhenEndedAsync().ConfigureAwait(false);
    }

    private async Task ReopenAsync(Task returned)
    {
        await returned.ConfigureAwait(false);
        await Task.Delay(ExitTime, _client.Time).ConfigureAwait(false);
    }
}
