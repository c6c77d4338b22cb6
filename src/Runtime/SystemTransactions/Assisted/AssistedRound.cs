namespace Ccr.SystemTransactions;

/// <summary>What one question to each database is about.</summary>
internal sealed class AssistedRound
{
    private readonly Dictionary<string, AssistedVote> _byName;

    /// <summary>A round.</summary>
    /// <param name="votes">Scopes that have prepared.</param>
    public AssistedRound(IReadOnlyList<AssistedVote> votes)
    {
        Votes = votes;
        _byName = new Dictionary<string, AssistedVote>(votes.Count, StringComparer.Ordinal);
        foreach (AssistedVote vote in votes)
        {
            _byName[vote.Name] = vote;
        }
    }

    public IReadOnlyList<AssistedVote> Votes { get; }

    /// <summary>Whose branches have this GUID; null: nobody's here.</summary>
    public AssistedVote? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>What a database has shown counts no more: it is asked again.</summary>
    public void Forget(string database)
    {
        foreach (AssistedVote vote in Votes)
        {
            vote.Found[database] = [];
        }
    }
}
