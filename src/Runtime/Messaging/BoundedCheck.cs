using Ccr.Protocol;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>Returns why a transaction's messages must wait, or null.</summary>
internal delegate string? WhyUnfinished(OutboxAction action);

/// <summary>
/// Runs one check at a time, with a timeout. A check that hangs must not delay the messages that do not need it.
/// </summary>
/// <param name="timeoutReason">The reason to report while a check has no result.</param>
/// <param name="time">The clock.</param>
internal sealed class BoundedCheck(string timeoutReason, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan TimeoutAfterFailure = TimeSpan.FromMilliseconds(200);

    private Task<WhyUnfinished>? _last;

    public async Task<WhyUnfinished> RunAsync(Func<Task<WhyUnfinished>> check, CancellationToken stop)
    {
        if (_last is { IsCompleted: false })
        {
            return _ => timeoutReason;
        }

        TimeSpan timeout = _last is { IsCompletedSuccessfully: false } ? TimeoutAfterFailure : Timeout;
        _last = check();
        try
        {
            return await _last.WaitAsync(timeout, time, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            string why = _last.IsCompleted ? Printable.Clause(e.Message) : timeoutReason;
            return _ => why;
        }
    }
}
