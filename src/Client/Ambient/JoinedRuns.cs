using System.Diagnostics;
using System.Globalization;

namespace Ccr.Client;

/// <summary>
/// The calls of RunAsync that have joined one transaction, and still run. The commit waits for them, so that each
/// commits whole or not at all. Once the commit has found none, no call joins any more.
/// </summary>
internal sealed class JoinedRuns
{
    /// <summary>The same as a service's default wait for a running request.</summary>
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(5);

    private static readonly JoinedRuns Closed = new() { _end = new() };

    private readonly List<Delegate> _running = [];
    private TaskCompletionSource? _end;

    public bool AreRunning => _running.Count > 0;

    /// <summary>The instance in a field. Most transactions have no inner RunAsync, and so never create one.</summary>
    public static JoinedRuns In(ref JoinedRuns? runs) =>
        LazyInitializer.EnsureInitialized(ref runs, static () => new());

    /// <summary>Begins the commit for the instance in a field. Returns it if the commit has to wait.</summary>
    public static JoinedRuns? Close(ref JoinedRuns? runs) =>
        Interlocked.CompareExchange(ref runs, Closed, null)?.Close();

    /// <summary>The error of a commit that has stopped waiting for this work.</summary>
    public static string NotAwaited(Delegate work, TimeSpan timeout) => string.Create(
        CultureInfo.InvariantCulture,
        $"A RunAsync in {NameOf(work)} was not awaited, and still ran after the commit had waited "
        + $"{timeout.TotalSeconds:0.#} s for it. The transaction is rolled back. Await that task. To give it a "
        + $"transaction of its own, start it in AfterCommit.");

    /// <summary>Records a call until the result is disposed of. Returns null if the commit no longer waits.</summary>
    public IDisposable? TryAdd(Delegate work)
    {
        lock (_running)
        {
            if (_end is not null && _running.Count == 0)
            {
                return null;
            }

            _running.Add(work);
            return new Run(this, work);
        }
    }

    /// <summary>Begins the commit. Returns this instance if the commit has to wait.</summary>
    public JoinedRuns? Close()
    {
        lock (_running)
        {
            _end ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _running.Count == 0 ? null : this;
        }
    }

    /// <summary>Waits after <see cref="Close()"/>. Returns why the transaction must not commit, or null.</summary>
    public async Task<string?> WaitAsync(TimeProvider time, CancellationToken cancellation)
    {
        await _end!.Task.WaitAsync(CommitTimeout, time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        lock (_running)
        {
            return _running is [var first, ..] ? NotAwaited(first, CommitTimeout) : null;
        }
    }

    /// <summary>The method that contains the work. The compiler puts that name into the name of a lambda.</summary>
    private static string NameOf(Delegate work) => DiagnosticMethodInfo.Create(work) is { } method
        ? $"{method.DeclaringTypeName?.Split("+<")[0]}.{method.Name.TrimStart('<').Split('>')[0]}"
        : "the work";

    private sealed class Run(JoinedRuns runs, Delegate work) : IDisposable
    {
        public void Dispose()
        {
            lock (runs._running)
            {
                runs._running.Remove(work);
                if (runs._running.Count == 0)
                {
                    runs._end?.TrySetResult();
                }
            }
        }
    }
}
