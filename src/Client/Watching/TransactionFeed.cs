using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>The role of the component that has seen a transaction end.</summary>
internal enum FeedRole
{
    /// <summary>The application that began the transaction.</summary>
    Application,

    /// <summary>The manager at which the transaction began.</summary>
    Root,

    /// <summary>A manager that had a branch of the transaction.</summary>
    Subordinate,
}

/// <summary>A transaction that has ended. An unknown outcome is <see cref="Outcome.InDoubt"/>.</summary>
internal readonly record struct EndedTransaction(
    AtomicActionId Action, FeedRole Role, Outcome Outcome, double Seconds, CommitSteps? Steps = null);

/// <summary>Reports the transactions of this process to the console, while the console is open.</summary>
internal static class TransactionFeed
{
    /// <summary>Raised on the transaction's thread. A handler must not block or throw.</summary>
    public static event Action<EndedTransaction>? Ended;

    public static bool IsWatched => Ended is not null;

    public static void Publish(in EndedTransaction transaction) => Ended?.Invoke(transaction);
}
