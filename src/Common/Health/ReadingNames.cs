namespace Ccr.Client;

/// <summary>The names of the readings in a health report. They appear in the JSON of ccrctl check.</summary>
internal static class ReadingNames
{
    // Without a subject
    public const string InDoubt = "inDoubt";
    public const string InDoubtAgeMs = "inDoubtAgeMs";
    public const string Unconfirmed = "unconfirmed";
    public const string Damaged = "damaged";
    public const string Quarantined = "quarantined";
    public const string Open = "open";
    public const string OpenAtClients = "openAtClients"; // only during a drain
    public const string LogBytes = "logBytes";
    public const string LogLimitBytes = "logLimitBytes";
    public const string Draining = "draining";

    // For each database
    public const string DatabaseUp = "databaseUp";
    public const string Prepared = "prepared";
    public const string PreparedAgeMs = "preparedAgeMs";
    public const string Orphaned = "orphaned";

    // For the database of an outbox
    public const string OutboxBacklog = "outboxBacklog";
    public const string OutboxBacklogAgeMs = "outboxBacklogAgeMs";
    public const string OutboxDeadLetters = "outboxDeadLetters";
    public const string OutboxHeld = "outboxHeld";
    public const string OutboxBlocked = "outboxBlocked";
    public const string CompensationsOverdue = "compensationsOverdue";

    // For the queue of each consumer
    public const string ConsumerSubscribed = "consumerSubscribed";
    public const string ConsumerParked = "consumerParked";
    public const string ConsumerDuplicates = "consumerDuplicates";

    // For each transaction that is prepared at the file Server
    public const string FileWaiters = "fileWaiters";

    // For each peer, directory, certificate or ARTEMIS group
    public const string PeerUp = "peerUp";
    public const string DiskFreeBytes = "diskFreeBytes";
    public const string DiskTotalBytes = "diskTotalBytes";
    public const string CertificateSecondsLeft = "certificateSecondsLeft";
    public const string GroupProtected = "groupProtected";

    /// <summary>Combines the values of two managers in a process. Counts add up, or the worse value wins.</summary>
    public static long Combine(string name, long first, long second) => name switch
    {
        InDoubt or Unconfirmed or Damaged or Quarantined or Open or OpenAtClients or Prepared => first + second,
        DatabaseUp or PeerUp or DiskFreeBytes or CertificateSecondsLeft or GroupProtected => Math.Min(first, second),
        _ => Math.Max(first, second),
    };
}
