using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>A resource's vote in the first phase of two-phase commit.</summary>
public sealed record BranchVote
{
    private BranchVote(Refusal? refusal) => Refusal = refusal;

    /// <summary>The branch is prepared: it can commit, even after a crash.</summary>
    public static BranchVote Ready { get; } = new(refusal: null);

    /// <summary>The branch was read-only, and is finished. It gets no commit or rollback.</summary>
    public static BranchVote NoChange { get; } = new(refusal: null);

    /// <summary>Why the branch cannot be committed, or null.</summary>
    public Refusal? Refusal { get; }

    /// <summary>The branch cannot commit, and has been rolled back.</summary>
    public static BranchVote Refuse(Refusal refusal)
    {
        ArgumentNullException.ThrowIfNull(refusal);
        return new BranchVote(refusal);
    }

    /// <summary>The branch cannot commit, for a reason such as "not enough money in a07".</summary>
    public static BranchVote Refuse(string why) => Refuse(new Refusal(RefusalCode.Resource, why));

    /// <inheritdoc/>
    public bool Equals(BranchVote? other) =>
        ReferenceEquals(this, other) || (Refusal is not null && Refusal.Equals(other?.Refusal));

    /// <inheritdoc/>
    public override int GetHashCode() => Refusal?.GetHashCode() ?? 0;
}

/// <summary>The outcome of a branch at its Server.</summary>
/// <param name="Outcome">Committed, rolled back, or heuristic damage.</param>
/// <param name="Text">The damage or the reason for the rollback, or empty.</param>
public sealed record BranchEnd(DoneOutcome Outcome, string Text)
{
    /// <summary>Committed, rolled back, or heuristic damage.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not a member of the enumeration.</exception>
    public DoneOutcome Outcome { get; init => field = Defined(value); } = Defined(Outcome);

    /// <summary>True if the branch was not found, because it had already been finished elsewhere.</summary>
    internal bool WasGone { get; init; }

    /// <summary>The branch is committed.</summary>
    public static BranchEnd Committed { get; } = new(DoneOutcome.Committed, "");

    /// <summary>The branch is rolled back.</summary>
    public static BranchEnd RolledBack { get; } = new(DoneOutcome.RolledBack, "");

    /// <summary>The application could not finish an enlisted branch, and leaves it to recovery.</summary>
    public static BranchEnd HandedOver { get; } = new(DoneOutcome.HandedOver, "");

    /// <summary>Heuristic mixed: a part of the branch has the opposite outcome.</summary>
    public static BranchEnd Mix(string text) => new(DoneOutcome.Mix, text);

    /// <summary>Heuristic hazard: the outcome of the branch cannot be determined.</summary>
    public static BranchEnd Hazard(string text) => new(DoneOutcome.Hazard, text);

    private static DoneOutcome Defined(DoneOutcome outcome) => Enum.IsDefined(outcome)
        ? outcome
        : throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "The value is not a DoneOutcome.");
}
