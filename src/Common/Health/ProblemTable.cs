using Ccr.Protocol.Messages;
using static Ccr.Protocol.Messages.HealthLevel;

namespace Ccr.Client;

/// <summary>A kind of problem with its level. It is critical from the given age on.</summary>
internal sealed record ProblemRow(string Kind, HealthLevel Level, long CriticalAfterMs = long.MaxValue)
{
    /// <inheritdoc cref="HealthProblem"/>
    public HealthProblem Of(string subject, string cause, string command, long ageMs = -1) =>
        new(Kind, ageMs >= CriticalAfterMs ? Critical : Level, subject, cause, command) { AgeMs = ageMs };
}

/// <summary>The level of every problem, for all views. Exit codes and alerts rely on these levels.</summary>
internal static class ProblemTable
{
    private const int LocksMs = 60_000, MessagesMs = 600_000;

    /// <summary>One row for each kind.</summary>
    public static readonly ProblemRow
        InDoubt = new(ProblemKinds.InDoubt, Warning, LocksMs),
        Unconfirmed = new(ProblemKinds.Unconfirmed, Warning, LocksMs),
        HeuristicDamage = new(ProblemKinds.HeuristicDamage, Critical),
        Quarantined = new(ProblemKinds.Quarantined, Critical),
        PreparedBranches = new(ProblemKinds.PreparedBranches, Warning, LocksMs),
        OrphanedBranches = new(ProblemKinds.OrphanedBranches, Warning, LocksMs),
        ForeignBranches = new(ProblemKinds.ForeignBranches, Warning, LocksMs),
        Blocker = new(ProblemKinds.Blocker, Warning, LocksMs),
        TransactionsFailing = new(ProblemKinds.TransactionsFailing, Warning),
        DatabaseUnreachable = new(ProblemKinds.DatabaseUnreachable, Critical),
        PeerUnreachable = new(ProblemKinds.PeerUnreachable, Warning),
        PortUnreachable = new(ProblemKinds.PortUnreachable, Warning),
        CertificateRejected = new(ProblemKinds.CertificateRejected, Warning),
        LogSpace = new(ProblemKinds.LogSpace, Warning),
        LogFull = new(ProblemKinds.LogFull, Critical),
        DiskSpace = new(ProblemKinds.DiskSpace, Warning),
        DiskFull = new(ProblemKinds.DiskFull, Critical),
        CertificateExpiry = new(ProblemKinds.CertificateExpiry, Warning),
        ArtemisUnprotected = new(ProblemKinds.ArtemisUnprotected, Warning),
        StoreUnreachable = new(ProblemKinds.StoreUnreachable, Critical),
        StoreDegraded = new(ProblemKinds.StoreDegraded, Warning),
        TakeoverFailed = new(ProblemKinds.TakeoverFailed, Critical),
        TakeoverPending = new(ProblemKinds.TakeoverPending, Warning),
        ServerLost = new(ProblemKinds.ServerLost, Critical),
        Draining = new(ProblemKinds.Draining, Warning),
        ManagerFailed = new(ProblemKinds.ManagerFailed, Critical),
        OutboxBacklog = new(ProblemKinds.OutboxBacklog, Warning, MessagesMs),
        DeadLetters = new(ProblemKinds.DeadLetters, Warning),
        MessagesHeld = new(ProblemKinds.MessagesHeld, Warning),
        CompensationOverdue = new(ProblemKinds.CompensationOverdue, Warning),
        ConsumerWaiting = new(ProblemKinds.ConsumerWaiting, Warning, MessagesMs),
        MessagesParked = new(ProblemKinds.MessagesParked, Warning),
        HandlerHung = new(ProblemKinds.HandlerHung, Warning),
        StandbyLeftOut = new(ProblemKinds.StandbyLeftOut, Warning),
        JournalDamaged = new(ProblemKinds.JournalDamaged, Warning),
        CheckFailed = new(ProblemKinds.CheckFailed, Unknown);

    /// <summary>The cases whose level differs from that of their kind.</summary>
    public static readonly ProblemRow
        AllTransactionsFailing = TransactionsFailing with { Level = Critical },
        CertificateEndsThisWeek = CertificateExpiry with { Level = Critical },
        StoreNeedsOperator = StoreDegraded with { Level = Critical },
        FileServerAbsent = ServerLost with { Level = Warning },
        MemberTakenOver = ServerLost with { Level = Warning };
}
