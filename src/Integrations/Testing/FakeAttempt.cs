using System.Transactions;
using Ccr.Client;
using Ccr.Messaging;

namespace Ccr;

/// <summary>What one attempt of a <see cref="FakeCcr"/> has done. The fake's lock protects it.</summary>
/// <param name="level">The attempt's isolation level.</param>
/// <param name="timedOut">Cancelled at the attempt's timeout.</param>
internal sealed class FakeAttempt(IsolationLevel level, CancellationToken timedOut)
{
    /// <summary>
    /// The scope around the attempt, if any. The fake sets no ambient transaction, because test doubles such as SQLite
    /// reject one.
    /// </summary>
    private readonly TransactionScope? _outerScope = CurrentScope.Find().Scope;

    public IsolationLevel Level => level;

    public CancellationToken TimedOut => timedOut;

    /// <summary>True if the running code is in a scope with Suppress that the work has begun.</summary>
    public bool IsSuppressed => CurrentScope.Find() is ({ } scope, null) && scope != _outerScope;

    public JoinedRuns Runs { get; } = new();

    public List<OutboxMessage> Messages { get; } = [];

    /// <summary>The messages that undo the attempt's calls. No savepoint withdraws them.</summary>
    public List<OutboxMessage> Compensations { get; } = [];

    /// <summary>The keys of the calls that stay in effect if the attempt commits.</summary>
    public List<string> ReturnedCalls { get; } = [];

    public HashSet<(string Consumer, string Id)> Received { get; } = [];

    public List<Func<Task>> Callbacks { get; } = [];

    /// <summary>The error of an inner RunAsync, after which the attempt cannot commit.</summary>
    public Exception? InnerFailure { get; set; }

    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool HasEnded => Ended.Task.IsCompleted;

    /// <summary>The attempt that holds the inbox entry for which this attempt waits.</summary>
    public FakeAttempt? WaitsFor { get; set; }

    /// <summary>
    /// Completes when the attempt that has won a deadlock against this attempt has ended. An earlier retry would lose
    /// again.
    /// </summary>
    public Task WinnerEnded { get; set; } = Task.CompletedTask;

    /// <summary>Savepoints at one level run one at a time.</summary>
    public SemaphoreSlim SavepointTurn { get; } = new(1, 1);

    /// <summary>Returns a function that rolls back to the present state.</summary>
    public Action Save()
    {
        (int messages, int callbacks, Exception? failure) = (Messages.Count, Callbacks.Count, InnerFailure);
        (string, string)[] received = [.. Received];
        int calls = ReturnedCalls.Count;
        return () =>
        {
            ReturnedCalls.RemoveRange(calls, ReturnedCalls.Count - calls);
            Messages.RemoveRange(messages, Messages.Count - messages);
            Callbacks.RemoveRange(callbacks, Callbacks.Count - callbacks);
            Received.IntersectWith(received);
            InnerFailure = failure;
        };
    }
}
