using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>Who has seen a transaction end.</summary>
internal enum FeedRole
{
    /// <summary>The application that began it.</summary>
    Application,

    /// <summary>The manager at which it began.</summary>
    Root,

    /// <summary>A manager that had a branch of it.</summary>
    Subordinate,
}

/// <summary>A transaction that has ended. An unknown outcome is <see cref="Outcome.InDoubt"/>.</summary>
internal readonly record struct EndedTransaction(
    AtomicActionId Action, FeedRole Role, Outcome Outcome, double Seconds, CommitSteps? Steps = null);

/// <summary>Reports the transactions of this process to the console, while somebody has it open.</summary>
internal static class TransactionFeed
{
    /// <summary>A handler runs on the transaction's thread. It must not wait or throw.</summary>
    public static event Action<EndedTransaction>? Ended;

    public static bool IsWatched => Ended is not null;

    public static void Publish(in EndedTransaction transaction) => Ended?.Invoke(transaction);
}
