using System.Security.Cryptography;
using System.Text;
using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>Runs the handler of a received message in a transaction with the inbox, for any broker.</summary>
internal sealed class InboxRun
{
    /// <summary>How long a handler may go on after its transaction was rolled back.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The grace period when the consumer is aborted. It is short, because the process is about to exit.
    /// </summary>
    private static readonly TimeSpan AbortGrace = TimeSpan.FromSeconds(1);

    /// <summary>The limit for the commit and for the callbacks of AfterCommit, which have no token.</summary>
    private static readonly TimeSpan CommitGrace = TimeSpan.FromSeconds(70);

    private readonly CcrRuntime _ccr;
    private readonly Inbox _inbox;
    private readonly string _consumer;
    private readonly CcrRunOptions _options;

    /// <exception cref="ArgumentException">The consumer's name is empty or too long.</exception>
    /// <exception cref="InvalidOperationException">The program has no inbox.</exception>
    public InboxRun(CcrRuntime ccr, string consumer, CcrRunOptions? options)
    {
        MessageLimits.CheckName(consumer, "consumer's name", nameof(consumer));
        (_ccr, _inbox, _consumer, _options) = (ccr, ccr.Inbox, consumer, options ?? CcrRunOptions.Default);
        Notes = new ConsumerNotes(ccr, consumer);
        Probe = new NeedProbe(ccr, Notes);
    }

    public ConsumerNotes Notes { get; }

    public NeedProbe Probe { get; }

    /// <summary>True once a transaction has found the inbox's database behind a pooler.</summary>
    public bool IsPooled => Probe.InboxDatabase.Sessions.Pins;

    /// <summary>Makes one attempt, and probes its dependencies if it fails. Never throws.</summary>
    /// <param name="id">The message's ID.</param>
    /// <param name="handle">Is not called for a duplicate.</param>
    /// <param name="entered">Is called before the handler.</param>
    /// <param name="abort">Rolls the attempt back.</param>
    public Task<AttemptResult> RunAsync(
        string id, Func<CancellationToken, Task> handle, Action? entered, CancellationToken abort) =>
        RunAdmittedAsync(cancel => TryAddAsync(id, cancel), handle, entered, abort);

    /// <summary>Adds a message to the inbox, in the current transaction. Returns false for a duplicate.</summary>
    public ValueTask<bool> TryAddAsync(string id, CancellationToken cancel) =>
        _inbox.TryAddAsync(_consumer, Storable(id), cancel);

    /// <summary>Like <see cref="RunAsync"/>, where the transaction's first step is more than the inbox.</summary>
    public async Task<AttemptResult> RunAdmittedAsync(
        Func<CancellationToken, ValueTask<bool>> admit, Func<CancellationToken, Task> handle, Action? entered,
        CancellationToken abort)
    {
        Attempt attempt = new(this, admit, handle, entered);
        WorkNeeds needs = new();
        AttemptResult result = await attempt.RunAsync(needs, abort).ConfigureAwait(false);

        // A conflict shows that the databases work.
        return result.End is AttemptEnd.Interrupted or AttemptEnd.Failed && !abort.IsCancellationRequested
            ? result with
            {
                Outage = await Probe.AfterAsync(result.Error!, needs, attempt.HasBegun, abort).ConfigureAwait(false),
            }
            : result;
    }

    /// <summary>
    /// Like <see cref="RunAsync"/>, for a redelivered message. A note in the inbox's table exists for the duration of
    /// the attempt, so only a crash leaves the note behind.
    /// </summary>
    public async Task<AttemptResult> RunNotedAsync(
        HeldMessage message, Func<CancellationToken, Task> handle, Action entered, CancellationToken abort)
    {
        // Messages that may have crashed a process run one at a time, across all consumers. So a crash counts against
        // only one of them.
        SemaphoreSlim? turn = message.Crashes > 0 ? _ccr.Consumers.SuspectTurn : null;
        await (turn?.WaitAsync(CancellationToken.None) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            await Notes.BeginAttemptAsync(message.Id, abort).ConfigureAwait(false);
            AttemptResult result = await RunAsync(message.Id, handle, entered, abort).ConfigureAwait(false);
            await (result.Error is null && message.Crashes > 0
                ? Notes.ForgetCrashesAsync(message.Id)
                : Notes.EndAttemptAsync(message.Id)).ConfigureAwait(false);
            return result;
        }
        finally
        {
            turn?.Release();
        }
    }

    /// <summary>Replaces an ID that the inbox cannot store with its hash. A broker may allow such IDs.</summary>
    private static string Storable(string id) =>
        Encoding.UTF8.GetByteCount(id) <= MessageLimits.NameBytes && !id.Contains('\0', StringComparison.Ordinal)
            ? id
            : $"sha256:{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(id)))}";

    /// <summary>One call of RunAsync, which is abandoned if it outlives its transaction.</summary>
    private sealed class Attempt(
        InboxRun owner, Func<CancellationToken, ValueTask<bool>> admit, Func<CancellationToken, Task> handle,
        Action? entered)
    {
        private readonly Lock _lock = new();
        private readonly TaskCompletionSource<Exception> _hung =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        private ITimer? _timer;
        private bool _isOver, _hasReturned;
        private int _runs;

        /// <summary>True if the last run has passed the inbox with a new message.</summary>
        public bool HasBegun { get; private set; }

        public async Task<AttemptResult> RunAsync(WorkNeeds needs, CancellationToken abort)
        {
            // Runs on the thread pool, so that this method can abandon a handler that blocks its thread.
            Task run = Task.Run(() => TransactAsync(needs, abort), CancellationToken.None);
            using (abort.UnsafeRegister(_ => GiveUpAfter(AbortGrace), null))
            {
                await Task.WhenAny(run, _hung.Task).ConfigureAwait(false);
            }

            lock (_lock)
            {
                _isOver = true;
                _timer?.Dispose();
            }

            if (!run.IsCompleted)
            {
                // If the handler has returned, the transaction may have committed. The next attempt learns that.
                AttemptEnd end = _hasReturned ? AttemptEnd.Interrupted : AttemptEnd.Failed;
                return new(end, await _hung.Task.ConfigureAwait(false)) { Abandoned = run };
            }

            try
            {
                await run.ConfigureAwait(false);
                return HasBegun ? AttemptResult.Handled : AttemptResult.Duplicate;
            }
            catch (Exception e)
            {
                return new(AttemptErrors.EndOf(e, HasBegun), e) { Runs = _runs };
            }
        }

        private async Task TransactAsync(WorkNeeds needs, CancellationToken abort)
        {
            WorkNeeds.Current = needs;
            CcrRunOptions options = owner._options with { ShouldRetry = ShouldRetry, IsOfConsumer = true };
            await owner._ccr.RunAsync(cancel => WorkAsync(cancel, abort), options, abort).ConfigureAwait(false);
        }

        /// <summary>The consumer retries an interruption itself, after a probe and with longer pauses.</summary>
        private bool ShouldRetry(Exception error, bool isTransient) =>
            !_hung.Task.IsCompleted && !AttemptErrors.IsInterruption(error)
            && (owner._options.ShouldRetry?.Invoke(error, isTransient) ?? isTransient);

        private async Task WorkAsync(CancellationToken cancel, CancellationToken abort)
        {
            (HasBegun, _hasReturned) = (false, false);
            _runs++;
            if (!await admit(cancel).ConfigureAwait(false))
            {
                return;
            }

            HasBegun = true;
            entered?.Invoke();
            TimeSpan next = Timeout.InfiniteTimeSpan;
            try
            {
                using (cancel.UnsafeRegister(_ => Limit(Grace), null))
                {
                    await handle(cancel).ConfigureAwait(false);
                }

                (_hasReturned, next) = (true, CommitGrace);
            }
            finally
            {
                Limit(next);
            }

            void Limit(TimeSpan time) => GiveUpAfter(abort.IsCancellationRequested ? AbortGrace : time);
        }

        private void GiveUpAfter(TimeSpan time)
        {
            lock (_lock)
            {
                if (!_isOver)
                {
                    _timer?.Dispose();
                    _timer = owner._ccr.Setup.Time.CreateTimer(_ => GiveUp(), null, time, Timeout.InfiniteTimeSpan);
                }
            }
        }

        private void GiveUp() => _hung.TrySetResult(new TimeoutException(_hasReturned
            ? "The handler has returned, but its commit or a callback of AfterCommit does not end."
            : "The handler still runs, although its transaction was rolled back. Pass its token to every call."));
    }
}
