using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Common.Utilities;

/// <summary>Repeats background work until it is stopped. An error is logged once, and never ends the job.</summary>
/// <param name="name">The job's name in the log message of a failure, such as "the deletion of old decisions".</param>
/// <param name="interval">The first value of <see cref="Interval"/>.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Gets the errors that the work does not handle.</param>
internal sealed partial class PeriodicJob(string name, TimeSpan interval, TimeProvider time, ILogger logger)
{
    private readonly AsyncSignal _wake = new();
    private readonly FailureLog _failures = new(why => JobFailed(logger, name, why));

    /// <summary>The pause before each run. The work may change it, for example to back off.</summary>
    public TimeSpan Interval { get; set; } = interval;

    /// <summary>Ends the current pause. During a run, it skips the next pause.</summary>
    public void Wake() => _wake.Set();

    /// <summary>Runs the work on the thread pool, one run at a time. It returns after the stop.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await _wake.WaitAsync(Interval, time, stop).ConfigureAwait(false);
                await work(stop).ConfigureAwait(false);
                _failures.IsWell();
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                _failures.Say(e.Message);
            }
            catch (Exception)
            {
                // The stop has interrupted the work.
            }
        }
    }

    /// <summary>Background work has failed with an unexpected error, and is repeated.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(46, LogLevel.Warning, "A background job has failed, and is repeated: {Job}. {Reason}")]
    private static partial void JobFailed(ILogger logger, string job, string reason);
}
