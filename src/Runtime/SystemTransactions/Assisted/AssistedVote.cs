using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>What has become of a decision that a database was asked for.</summary>
internal enum AssistedDecision
{
    /// <summary>None was asked for: the manager decides, or the branches are not as they ought to be.</summary>
    None,

    /// <summary>It was asked for, and the answer was lost.</summary>
    Unknown,

    /// <summary>It stands in the database.</summary>
    Committed,

    /// <summary>It refused: branches are not there that ought to be, or the manager was faster.</summary>
    Refused,
}

/// <summary>A scope whose drivers have prepared: what it wants to know of its databases, and what it is told.</summary>
/// <param name="action">The GUID in the names of its branches.</param>
/// <param name="connections">So many of Npgsql's are enlisted; null where this runtime does not say.</param>
/// <param name="isDecidedHere">One of the databases decides, once they show what they ought to (ADR 0012).</param>
internal sealed class AssistedVote(Guid action, int? connections, bool isDecidedHere)
{
    public Guid Action { get; } = action;

    /// <summary>The same as text.</summary>
    public string Name { get; } = action.ToString();

    public bool IsDecidedHere { get; } = isDecidedHere;

    /// <summary>By database: the transaction numbers of the branches that are prepared there.</summary>
    public Dictionary<string, List<ulong>> Found { get; } = new(StringComparer.Ordinal);

    /// <summary>By database: the server's timeline when it showed them; 0 when it is not known.</summary>
    public Dictionary<string, int> Timelines { get; } = new(StringComparer.Ordinal);

    /// <summary>How far the branches in each database are replicated.</summary>
    public Dictionary<XaDatabase, Replication> Replications { get; } = [];

    /// <summary>The branches that the drivers may not be allowed to commit.</summary>
    public HashSet<RoleBranch> OfOtherRoles { get; } = [];

    /// <summary>Why the action cannot be committed; null when it can, as far as its branches go.</summary>
    public Refusal? Why { get; private set; } = new(RefusalCode.Resource, ErrorMessages.NobodyAsked);

    public AssistedDecision Decision { get; set; }

    /// <summary>True when all databases have said what is prepared.</summary>
    public bool HasAnswers { get; private set; }

    /// <summary>So many branches were shown by no database yet.</summary>
    public int MissingBranches => (connections ?? 0) - Found.Values.Sum(numbers => numbers.Count);

    /// <summary>What the manager needs to settle a prepared branch, should it be gone.</summary>
    public BranchNote NoteOf(string database, ulong number) =>
        new(0, number) { Timeline = Timelines.GetValueOrDefault(database) };

    /// <summary>One of the databases could not be asked.</summary>
    public void Refuse(string why) => Why = new Refusal(RefusalCode.Resource, why);

    /// <summary>All databases were asked: is prepared what is enlisted?</summary>
    public void Judge()
    {
        HasAnswers = true;
        int prepared = Found.Values.Sum(numbers => numbers.Count);
        string? why = null;
        if (connections is { } enlisted)
        {
            why = enlisted == prepared ? null : ErrorMessages.NotPrepared(
                enlisted, prepared, string.Join(", ", Found.Select(f => $"{f.Key}: {f.Value.Count}")));
        }
        else if (Found.FirstOrDefault(f => f.Value.Count == 0).Key is { } none)
        {
            why = ErrorMessages.NothingPrepared(none);
        }

        Why = why is null ? null : new Refusal(RefusalCode.Resource, why);
    }
}
