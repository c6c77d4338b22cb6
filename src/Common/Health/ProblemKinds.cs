namespace Ccr.Client;

/// <summary>The kinds of health problems. Alert rules rely on them, and troubleshooting.md explains each.</summary>
internal static class ProblemKinds
{
    public const string InDoubt = "in-doubt";
    public const string Unconfirmed = "unconfirmed";
    public const string HeuristicDamage = "heuristic-damage";
    public const string Quarantined = "quarantined";
    public const string PreparedBranches = "prepared-branches";
    public const string OrphanedBranches = "orphaned-branches";
    public const string ForeignBranches = "foreign-branches";
    public const string Blocker = "blocker";
    public const string TransactionsFailing = "transactions-failing";
    public const string DatabaseUnreachable = "database-unreachable";
    public const string PeerUnreachable = "peer-unreachable";
    public const string PortUnreachable = "port-unreachable";
    public const string CertificateRejected = "certificate-rejected";
    public const string LogSpace = "log-space";
    public const string LogFull = "log-full";
    public const string DiskSpace = "disk-space";
    public const string DiskFull = "disk-full";
    public const string CertificateExpiry = "certificate-expiry";
    public const string ArtemisUnprotected = "artemis-unprotected";
    public const string StoreUnreachable = "store-unreachable";
    public const string StoreDegraded = "store-degraded";
    public const string TakeoverFailed = "takeover-failed";
    public const string ServerLost = "server-lost";
    public const string Draining = "draining";
    public const string ManagerFailed = "manager-failed";
    public const string OutboxBacklog = "outbox-backlog";
    public const string DeadLetters = "dead-letters";
    public const string MessagesHeld = "messages-held";
    public const string CompensationOverdue = "compensation-overdue";
    public const string ConsumerWaiting = "consumer-waiting";
    public const string MessagesParked = "messages-parked";
    public const string HandlerHung = "handler-hung";
    public const string StandbyLeftOut = "standby-left-out";
    public const string JournalDamaged = "journal-damaged";
    public const string CheckFailed = "check-failed";

    /// <summary>Only 'ccrctl check --store' reports this kind, so it has no metric and no alert.</summary>
    public const string TakeoverPending = "takeover-pending";

    /// <summary>The kinds that a running process reports.</summary>
    public static IReadOnlyList<string> All { get; } =
    [
        InDoubt, Unconfirmed, HeuristicDamage, Quarantined, PreparedBranches, OrphanedBranches, DatabaseUnreachable,
        PeerUnreachable, LogSpace, LogFull, DiskSpace, DiskFull, CertificateExpiry, ArtemisUnprotected,
        StoreUnreachable, StoreDegraded, TakeoverFailed, ServerLost, Draining, ManagerFailed, CheckFailed,
        ForeignBranches, TransactionsFailing, OutboxBacklog, DeadLetters, MessagesHeld, ConsumerWaiting, MessagesParked,
        HandlerHung, PortUnreachable, CertificateRejected, Blocker, StandbyLeftOut, JournalDamaged, CompensationOverdue,
    ];

    /// <summary>True if a node with this problem cannot take new transactions.</summary>
    public static bool RefusesTransactions(string kind) =>
        kind is LogFull or DiskFull or StoreUnreachable or Draining or ManagerFailed;

    /// <summary>True if several parts of a node can notice the same problem. A report lists it once.</summary>
    public static bool IsShared(string kind) =>
        kind is DatabaseUnreachable or PeerUnreachable or DiskSpace or DiskFull or StoreUnreachable
            or PreparedBranches or ForeignBranches or TransactionsFailing or StandbyLeftOut
            or OutboxBacklog or DeadLetters or MessagesHeld or MessagesParked or CompensationOverdue;

    /// <summary>True if the subject is a database, a peer or a service.</summary>
    public static bool IsOfDatabaseOrPeer(string kind) => kind is DatabaseUnreachable or PeerUnreachable
        or PreparedBranches or OrphanedBranches or ForeignBranches or TransactionsFailing or StandbyLeftOut;

    /// <summary>True for the kinds that a process finds in its own memory, and that no other replica can see.</summary>
    public static bool IsOfTransactions(string kind) =>
        kind is InDoubt or Unconfirmed or HeuristicDamage or Quarantined or TransactionsFailing;

    /// <summary>True if the subject is the queue of a consumer.</summary>
    public static bool IsOfConsumer(string kind) => kind is ConsumerWaiting or MessagesParked or HandlerHung;
}
