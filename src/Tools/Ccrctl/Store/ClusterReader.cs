using Ccr.Client;
using Ccr.Clustering;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Etcdserverpb;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Ccrctl.Store;

/// <summary>Reads the slots of a cluster on etcd in the form of a database's slots.</summary>
/// <param name="options">The cluster.</param>
/// <param name="node">A member whose connection strings are at hand, or null.</param>
internal sealed class ClusterReader(ClusterOptions options, NodeLayout? node)
{
    /// <summary>Only an etcd that is down ends the command with "unreachable".</summary>
    public T Use<T>(Func<ClusterConnection, T> use)
    {
        try
        {
            using ClusterConnection cluster = new(options, NullLogger.Instance);
            return use(cluster);
        }
        catch (EtcdException e) when (e.Error < EtcdError.OverQuota)
        {
            throw new CommandFailedException(ExitCodes.Unreachable, e.Message, e);
        }
    }

    /// <summary>One slot or all, with their logs.</summary>
    public List<StoredSlot> Slots(string? only) => Use(cluster =>
    {
        string[] names =
        [
            .. cluster.Read(Ops.GetAll(cluster.Keys.Slot(""), keysOnly: true)).Rows(0).Select(Ops.Name)
                .Where(name => (only ?? name) == name && NodeName.TryParse(name, out _)),
        ];
        if (names.Length == 0)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"The cluster {options.Name} has no {(only is null ? "members" : $"slot '{only}'")}.");
        }

        string origin = cluster.Verify(); // only now: a mistyped name must not create a cluster
        return names.Select(name => Read(cluster, name, origin)).OfType<StoredSlot>().ToList();
    });

    /// <summary>Null for a slot that has just been removed.</summary>
    private StoredSlot? Read(ClusterConnection cluster, string name, string origin)
    {
        ClusterKeys keys = cluster.Keys;
        TxnResponse read = cluster.Read(
            Ops.Get(keys.Slot(name)), Ops.Get(keys.Head(name)), Ops.Get(keys.Lease(name)), Ops.GetAll(keys.Log(name)),
            Ops.GetAll(keys.State(name, "")));
        if (SlotRecord.Parse(read.Text(0)) is not { } record)
        {
            return null;
        }

        long? position = SlotHead.Parse(read.Text(1))?.Position;
        byte[][]? batches = null;
        try
        {
            batches = position is null ? null : [.. SlotFence.BatchesOf(read.Rows(3), position.Value)];
        }
        catch (InvalidDataException)
        {
            // The slot names a batch that is missing, and so counts as damaged.
        }

        long last = batches is null ? Math.Max(1, position ?? 1) : position!.Value;
        long first = batches is null ? last : batches.Length == 0 ? 0 : last - batches.Length + 1;
        string status = read.Text(2) switch
        {
            null => SlotRow.Unfinished,
            ClusterKeys.Free => SlotRow.Free,
            _ => SlotRow.Taken,
        };
        SlotRow row = new(
            name, SlotRow.CurrentFormat, record.IdentityOf(name).Log, record.Epoch, 0, last, 0, status,
            record.Origin == origin ? origin : SlotRow.OldCopy, record.Tag, IsDirect: false, HasSession: false)
        { FirstPosition = first };
        Dictionary<string, byte[]> state = read.Rows(4).ToDictionary(Ops.Name, one => one.Value.ToByteArray());
        DatabasesOptions drivers = new();
        drivers.LoadDrivers();
        return new StoredSlot(record.Holder, row, [.. (batches ?? []).Select((batch, i) => (first + i, batch))])
        {
            Databases = DatabaseRegistry.AllInCluster(state.GetValueOrDefault, node?.DatabasesFile, drivers),
        };
    }
}
