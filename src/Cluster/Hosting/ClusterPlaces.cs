using System.Collections.Concurrent;
using System.Text.Json;
using Ccr.LocationServer;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Etcdserverpb;
using Mvccpb;

namespace Ccr.Clustering;

/// <summary>Publishes a node's Servers in etcd, and looks up those of the other nodes.</summary>
internal sealed class ClusterPlaces : IPlaceDirectory
{
    private readonly ClusterConnection _cluster;
    private readonly Func<IReadOnlyList<Place>> _own;
    private readonly ConcurrentDictionary<string, Place[]> _cache = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _published = new(StringComparer.Ordinal);
    private long _lease;

    public ClusterPlaces(ClusterConnection cluster, Func<IReadOnlyList<Place>> own)
    {
        (_cluster, _own) = (cluster, own);
        Heartbeat = new ClusterHeartbeat(cluster, Publish);
    }

    public ClusterHeartbeat Heartbeat { get; }

    public static PlaceDirectoryFactory Factory(ClusterOptions options) => (own, logger) =>
    {
        ClusterPlaces places = new(new ClusterConnection(options, logger), own);
        places.Heartbeat.Start();
        return places;
    };

    /// <summary>Null for a value that this version cannot read.</summary>
    public static Place? PlaceOf(KeyValue row)
    {
        try
        {
            ServerRecord one = Records.Parse(row.Value.ToStringUtf8(), Records.Default.ServerRecord)!;
            return NodeName.TryParse(row.Name(), out NodeName node)
                ? new Place(one.Server, node, one.Kind, one.Incarnation, one.Addresses)
                : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Changed() => Heartbeat.CheckAsync();

    public async Task<DirectoryAnswer> FindAsync(string server, TimeSpan limit)
    {
        string? why = Heartbeat.Failure?.Message;
        try
        {
            if (why is null)
            {
                return await Task.Run(() => Find(server)).WaitAsync(limit).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            why = e is IOException ? e.Message : "etcd is slow.";
        }

        return new DirectoryAnswer(_cache.GetValueOrDefault(server, []), why) { IsCached = true };
    }

    public DirectoryAnswer Find(string server)
    {
        string node = NodeName.TryParse(server.Split('.')[0], out NodeName name) ? name.Value : "";
        ClusterKeys keys = _cluster.Keys;
        TxnResponse read =
            _cluster.Read(Ops.GetAll(keys.Server(server, "")), Ops.Get(keys.Slot(node)), Ops.Get(keys.Origin));
        string? origin = Records.Parse(read.Text(2), Records.Default.OriginRecord)?.Id;

        // A lease outlives a restore, so a copy of etcd has the Servers of its original for a while.
        bool IsCopied(string of) => IsOfOtherHistory(
            of == node ? read.Text(1) : _cluster.Read(Ops.Get(keys.Slot(of))).Text(0), origin);
        Place[] places =
        [
            .. read.Rows(0).Select(PlaceOf).OfType<Place>()
                .Where(place => place.Server == server && !IsCopied(place.Node.Value)),
        ];
        if (places.Length > 0 && (_cache.Count < Limits.LocationCacheMax || _cache.ContainsKey(server)))
        {
            _cache[server] = places;
        }

        bool mayReturn = read.Text(1) is not null || _cache.ContainsKey(server);
        return new DirectoryAnswer(places, mayReturn ? "Its node is a member of the cluster, and may be down." : null);
    }

    public async ValueTask DisposeAsync()
    {
        Task stopped = Heartbeat.StopAsync();
        _cluster.Dispose();
        await stopped.ConfigureAwait(false);
    }

    /// <summary>The Servers of a node whose slot has a later format can still be used.</summary>
    private static bool IsOfOtherHistory(string? slot, string? origin)
    {
        try
        {
            return SlotRecord.Parse(slot) is { } record && record.Origin != origin;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private void Publish()
    {
        try
        {
            PublishUnderLease();
        }
        catch (EtcdException e) when (e.Error == EtcdError.LeaseExpired)
        {
            PublishUnderLease();
        }
    }

    private void PublishUnderLease()
    {
        if (_lease == 0 || !_cluster.OnAnyMember(() => _cluster.Etcd.KeepAlive(_lease)))
        {
            _lease = _cluster.OnAnyMember(() => _cluster.Etcd.Grant(_cluster.LeaseSeconds));
            _published.Clear();
        }

        Dictionary<string, string> own = _own().ToDictionary(
            place => _cluster.Keys.Server(place.Server, place.Node.Value),
            place => JsonSerializer.Serialize(
                new ServerRecord(place.Server, place.Kind, place.Incarnation, [.. place.Addresses]),
                Records.Default.ServerRecord));

        // After a failure etcd may be a restored one.
        foreach ((string key, string value) in (Heartbeat.Failure is null ? own.Except(_published) : own).ToArray())
        {
            _cluster.Txn([], [Ops.Put(key, _published[key] = value, _lease)]);
        }

        foreach (string key in _published.Keys.Except(own.Keys).ToArray())
        {
            _cluster.Txn([], [Ops.Delete(key)]);
            _published.Remove(key);
        }
    }
}
