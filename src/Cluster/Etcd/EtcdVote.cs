namespace Ccr.Clustering;

/// <summary>What one URL says about its etcd.</summary>
/// <param name="Url">The URL.</param>
/// <param name="ClusterId">That of its etcd.</param>
/// <param name="MemberId">Its own.</param>
/// <param name="Term">Raft's term.</param>
/// <param name="Members">The IDs of all members. Null where the user may not list them.</param>
/// <param name="HasKeys">It has the keys of Ccr's cluster.</param>
internal sealed record MemberAnswer(
    string Url, ulong ClusterId, ulong MemberId, ulong Term, ulong[]? Members, bool HasKeys)
{
    /// <summary>A member that was started with --force-new-cluster keeps the ID, and forgets the others.</summary>
    public bool IsWith(MemberAnswer other) => ClusterId == other.ClusterId
        && Members?.Contains(other.MemberId) != false && other.Members?.Contains(MemberId) != false;

    /// <summary>False for an etcd that is too small to be behind most of the URLs.</summary>
    public bool CouldFill(int urls) => Members is null || Members.Length * 2 > urls;
}

/// <summary>Decides which etcd is the real one, when the URLs may lead to different ones (ADR 0027).</summary>
internal static class EtcdVote
{
    /// <summary>An answer with which most URLs agree, or null.</summary>
    public static MemberAnswer? Majority(IReadOnlyList<MemberAnswer> answers, int urls) =>
        answers.FirstOrDefault(one => answers.Count(one.IsWith) * 2 > urls);

    /// <summary>An answer of the real etcd, or null while that is unknown.</summary>
    /// <param name="answers">Those of the URLs that have answered.</param>
    /// <param name="urls">How many were asked.</param>
    /// <param name="known">The ID of the etcd that this process has used so far. Only a majority changes it.</param>
    public static MemberAnswer? Winner(IReadOnlyList<MemberAnswer> answers, int urls, ulong? known)
    {
        if (Majority(answers, urls) is { } most)
        {
            return most;
        }

        if (answers is not [var first, ..] || !answers.All(first.IsWith))
        {
            return answers.FirstOrDefault(one => one.ClusterId == known && one.CouldFill(urls));
        }

        // The silent URLs may be those of members that were replaced long ago. They cannot outvote half of the list.
        bool isHalf = answers.Count * 2 == urls;
        return (known is null ? isHalf || (first.HasKeys && first.CouldFill(urls))
            : known == first.ClusterId && (isHalf || first.CouldFill(urls))) ? first : null;
    }

    /// <summary>Why that URL is not used.</summary>
    public static string ObjectionTo(string url, MemberAnswer? winner) => winner is null
        ? $"etcd at {url} is not confirmed by most URLs of Cluster:Etcd. Start the other members, or list only the "
            + "URLs of the right etcd."
        : $"etcd at {url} is not used: it is no member of the etcd at {winner.Url}. Erase its data and add it with "
            + "'etcdctl member add', or remove it from Cluster:Etcd.";
}
