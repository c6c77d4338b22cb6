using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.LocationServer;

/// <summary>Look-ups of this node: answered from the table, or by asking all peers side by side.</summary>
internal sealed class LookUps(SharedTable table, PeerSet peers, TimeProvider time, TimeSpan limit)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Task<LocationAnswer>> _underWay = new(StringComparer.Ordinal);
    private int _outstanding;

    /// <summary>Null outside a cluster. Set before the first lookup.</summary>
    public IPlaceDirectory? Cluster { get; set; }

    /// <summary>
    /// Finds a Server. Those who ask for one name while it is being asked for share the answer, except fresh look-ups:
    /// they want one that is newer than their question.
    /// </summary>
    public Task<LocationAnswer> FindAsync(string server, bool fresh)
    {
        if (!PlaceRules.IsServerName(server))
        {
            return Task.FromResult(LocationAnswer.Refused(PlaceRules.NoServerName));
        }

        if (table.Use((known, nowMs) => known.Answer(server, fresh, nowMs)) is { } answer)
        {
            return Task.FromResult(answer);
        }

        lock (_lock)
        {
            if (!fresh && _underWay.TryGetValue(server, out Task<LocationAnswer>? asked))
            {
                return asked;
            }

            if (_outstanding >= Limits.LookUpsOutstandingMax)
            {
                return Task.FromResult(LocationAnswer.Refused(new Refusal(
                    RefusalCode.RetryLater,
                    $"The Location Server has {Limits.LookUpsOutstandingMax} lookups in progress, which is the limit: "
                    + "try again in a moment.")));
            }

            _outstanding++;
            Task<LocationAnswer> asking = Cluster is null ? AskAsync(server) : AskClusterAsync(Cluster, server);
            _underWay[server] = asking;
            _ = ForgetAsync(server, asking);
            return asking;
        }
    }

    /// <summary>Peers are asked only for a name that the cluster does not have: they may be no members.</summary>
    private async Task<LocationAnswer> AskClusterAsync(IPlaceDirectory cluster, string server)
    {
        DirectoryAnswer listed = await cluster.FindAsync(server, limit).ConfigureAwait(false);
        Place[] claims = [.. listed.Places.Where(place => PlaceRules.Check(place, place.Node) is null)];
        if (claims.Length > 0)
        {
            LocationAnswer found = table.Use((known, nowMs) => known.Settle(server, claims, [], nowMs));
            return listed.IsCached ? found.FromCache() : found;
        }

        LocationAnswer answer = await AskAsync(server).ConfigureAwait(false);
        return answer.Place is not null || listed.Doubt is null ? answer : table.Use((known, nowMs) => known.Refuse(
            server, new Refusal(RefusalCode.NodeUnreachable, $"No Server '{server}' is known. {listed.Doubt}"), nowMs));
    }

    private async Task<LocationAnswer> AskAsync(string server)
    {
        using CancellationTokenSource ends = new(limit, time);
        Peer[] asked = peers.All();
        PeerAnswer[] answers = await Task
            .WhenAll(asked.Select(peer => peer.AskAsync(server, ends.Token)))
            .ConfigureAwait(false);

        List<Place> claims = [];
        List<NodeName> silent = [.. peers.Unplaced()];
        NodeName awayAt = default;
        for (int i = 0; i < asked.Length; i++)
        {
            if (!answers[i].Answered)
            {
                silent.Add(asked[i].Node);
            }
            else if (answers[i].Place is { } place)
            {
                claims.Add(place);
            }
            else if (answers[i].IsAway)
            {
                awayAt = asked[i].Node;
            }
        }

        return table.Use((known, nowMs) => known.Settle(server, claims, silent, awayAt, nowMs));
    }

    private async Task ForgetAsync(string server, Task<LocationAnswer> asking)
    {
        // Yields first: with no peer to ask the answer is there before it is entered.
        await Task.WhenAny(asking).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_lock)
        {
            _outstanding--;
            if (_underWay.TryGetValue(server, out Task<LocationAnswer>? last) && last == asking)
            {
                _underWay.Remove(server);
            }
        }
    }
}
