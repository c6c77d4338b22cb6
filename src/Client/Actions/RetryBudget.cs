using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Limits a client's retries after a service has timed out or has rejected a request for overload (ADR 0022). Each
/// service has a token bucket. A retry takes a token, and ten commits return one.
/// </summary>
/// <remarks>
/// Polly has no retry budget. Its circuit breaker would reject first attempts, and its rate limiters refill with time
/// even while every call fails.
/// </remarks>
internal sealed class RetryBudget
{
    /// <summary>The retries of one transaction, unless its options set a number.</summary>
    public const int RetriesMax = 3;

    /// <summary>The size of a bucket, in retries.</summary>
    public const int Reserve = 5;

    public const int CommitsPerRetry = 10;

    private static readonly ConditionalWeakTable<CcrClient, RetryBudget> Budgets = [];
    private static readonly ConditionalWeakTable<AtomicAction, string> Overloads = [];

    private readonly Lock _lock = new();

    /// <summary>Holds only the buckets that are not full.</summary>
    private readonly Dictionary<string, Debt> _debts = new(StringComparer.Ordinal);

    /// <summary>Records that a service's overload has failed a request of the transaction.</summary>
    public static void NoteOverload(AtomicAction action, string service) => Overloads.TryAdd(action, service);

    /// <summary>The service whose overload has failed the transaction, or null.</summary>
    public static string? OverloadedServiceOf(AtomicAction action) => action.State.Outcome?.Refusal switch
    {
        { Code: RefusalCode.Deadlock } => null,
        var why => Overloads.TryGetValue(action, out string? service) ? service : why?.OverloadedService,
    };

    /// <summary>Returns true if a transaction that an overloaded service has failed may run again.</summary>
    /// <param name="action">The failed attempt.</param>
    /// <param name="service">The overloaded service. It may be below one that the attempt has called.</param>
    /// <param name="retries">How often the transaction was retried for an overload.</param>
    /// <param name="hasOwnLimit">The transaction's options set the number of retries.</param>
    public static bool TryTake(AtomicAction action, string service, int retries, bool hasOwnLimit) =>
        retries >= RetriesMax ? hasOwnLimit : Budgets.GetOrCreateValue(action.Client).TryTake(action, service);

    /// <summary>Refills the buckets of the services that a committed transaction has called.</summary>
    public static void NoteCommit(AtomicAction action)
    {
        if (Budgets.TryGetValue(action.Client, out RetryBudget? budget))
        {
            budget.Refill(action);
        }
    }

    private bool TryTake(AtomicAction action, string service)
    {
        // A commit does not report which services were called indirectly. So commits that call the same services as the
        // failed attempt refill the bucket.
        string[] path = [.. action.AtServers.Places.Keys];
        path = path.Length == 0 || path.Contains(service) ? [service] : path;
        lock (_lock)
        {
            int commits = (_debts.TryGetValue(service, out Debt debt) ? debt.Commits : 0) + CommitsPerRetry;
            if (commits > Reserve * CommitsPerRetry)
            {
                return false;
            }

            _debts[service] = new Debt(commits, path);
            return true;
        }
    }

    private void Refill(AtomicAction action)
    {
        lock (_lock)
        {
            foreach ((string service, Debt debt) in _debts.Count == 0 ? [] : _debts.ToArray())
            {
                if (Array.TrueForAll(debt.Path, called => action.AtServers.Find(called) is not null)
                    && _debts.Remove(service) && debt.Commits > 1)
                {
                    _debts.Add(service, debt with { Commits = debt.Commits - 1 });
                }
            }
        }
    }

    /// <param name="Commits">The commits that would fill the bucket.</param>
    /// <param name="Path">The services that such a commit has to call.</param>
    private readonly record struct Debt(int Commits, string[] Path);
}
