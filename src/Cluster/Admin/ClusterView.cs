using System.Globalization;
using Ccr.Protocol.Messages;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>One node or replica slot, for people.</summary>
internal sealed record MemberView(string Node, string State, SlotRecord Record, string Address, string[] Servers)
{
    public static readonly string[] Columns = ["node", "epoch", "run by", "address", "Servers", "state"];

    public HealthLevel Level => State switch
    {
        "running" or "stopped" => HealthLevel.Ok,
        "taken-over" or "recovered" or "moving" => HealthLevel.Warning,
        _ => HealthLevel.Critical,
    };

    public string Holder => State is "running" or "taken-over" ? Record.Holder : "";

    public string[] Cells => [Node, $"{Record.Epoch}", Holder, Address, string.Join(' ', Servers), State];
}

internal sealed record TakeoverView(string Node, TakeoverRecord Record)
{
    public static readonly string[] Columns = ["time", "node", "epoch", "taken by", "reason"];

    public string Reason => Record.Reason == ClusterStore.Started ? "the node has returned" : Record.Reason;

    public string[] Cells =>
        [Record.Time.ToString("u", CultureInfo.InvariantCulture), Node, $"{Record.Epoch}", Record.Holder, Reason];
}

/// <summary>A cluster at one revision.</summary>
internal sealed record ClusterView(IReadOnlyList<MemberView> Members)
{
    /// <summary>The latest first. An ordinary start is listed only when it ends a takeover.</summary>
    public IEnumerable<TakeoverView> Takeovers => Members
        .SelectMany(member => member.Record.Takeovers
            .Where((one, i) => IsTakeover(one) || (i > 0 && IsTakeover(member.Record.Takeovers[i - 1])))
            .Select(one => new TakeoverView(member.Node, one)))
        .OrderByDescending(one => one.Record.Time);

    public static ClusterView Read(ClusterConnection cluster)
    {
        ClusterKeys keys = cluster.Keys;
        TxnResponse read =
            cluster.Read(Ops.GetAll(keys.Slot("")), Ops.GetAll(keys.Lease("")), Ops.GetAll(keys.Servers));
        string origin = read.Rows(0).Count > 0 ? cluster.Origin() : ""; // a mistyped name must not create a cluster
        Dictionary<string, string> leases = read.Rows(1).ToDictionary(Ops.Name, row => row.Value.ToStringUtf8());
        ILookup<string, string> servers = read.Rows(2).Select(ClusterPlaces.PlaceOf).OfType<Place>()
            .ToLookup(place => place.Node.Value, place => place.Server);
        return new ClusterView([.. read.Rows(0).Select(row =>
        {
            (string node, SlotRecord record) = (row.Name(), SlotRecord.Parse(row.Value.ToStringUtf8())!);
            string? lease = leases.GetValueOrDefault(node);
            bool wasTaken = record.Takeovers is [.., { } last] && IsTakeover(last);
            string state = record.IsMoving ? "moving"
                : record.Origin != origin ? "old-copy"
                : lease is null ? "lost"
                : lease == ClusterKeys.Free ? wasTaken ? "recovered" : "stopped"
                : wasTaken ? "taken-over" : "running";
            return new MemberView(
                node, state, record, lease is null or ClusterKeys.Free ? "" : lease, [.. servers[node]]);
        })]);
    }

    private static bool IsTakeover(TakeoverRecord change) => change.Reason != ClusterStore.Started;
}
