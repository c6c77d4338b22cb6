using System.Data;
using System.Data.Common;
using Ccr.Resources.Databases;

namespace Ccr.Simulation.Store;

/// <summary>A replica's connection to the store. Requests are lost or arrive late, and replies are lost.</summary>
internal sealed class SimStoreConnection(StoreWorld world, SimReplica replica, bool isHeartbeat) : IStoreConnection
{
    private int _stops = replica.Store.Stops;

    public bool IsDirect => world.IsDirect;

    public List<T> Run<T>(string statements, Func<DbDataReader, T> read, CancellationToken cancel, string? state = null)
    {
        statements = world.Fault.Apply(
            statements.Replace(StoreSql.StateParameter, $"'{state}'", StringComparison.Ordinal));
        List<object[]> rows = world.Running is { } thread ? Send(thread, statements) : SendAtOnce(statements);
        using DataTableReader reader = SimDriver.ReaderOf(rows);
        List<T> results = [];
        while (reader.Read())
        {
            results.Add(read(reader));
        }

        return results;
    }

    public string ReadOrigin(CancellationToken cancel)
    {
        Connect();
        return replica.Store.Origin;
    }

    public void Dispose()
    {
    }

    /// <summary>The heartbeat sees each lost session. The other connection is opened again without an error.</summary>
    private void Connect()
    {
        bool isBroken = isHeartbeat && _stops != replica.Store.Stops;
        _stops = replica.Store.Stops;
        if (isBroken || replica.Store.IsDown)
        {
            throw new IOException("The server has stopped.");
        }
    }

    /// <summary>A heartbeat takes no time.</summary>
    private List<object[]> SendAtOnce(string statements)
    {
        if (replica.IsCutOff)
        {
            throw new IOException("The store does not answer.");
        }

        Connect();
        replica.HeardAtUs = world.Clock.NowUs;
        replica.Store.Tables.Sessions.Add(replica.Tag);
        return replica.Store.Tables.Execute(statements);
    }

    private List<object[]> Send(SimThread thread, string statements)
    {
        replica.Step();
        bool isWrite = statements.StartsWith("START", StringComparison.Ordinal);
        if (replica.IsCutOff || replica.Store.IsDown || world.Happens(0.01, replica, "requests lost"))
        {
            thread.Sleep(world.Chance.Between(200_000, 5_000_000));
            throw new IOException("The store does not answer.");
        }

        if (world.Happens(0.02, replica, "requests that arrive after their timeout"))
        {
            world.Clock.In(world.Chance.Between(100_000, 9_000_000), () => Execute(statements));
            thread.Sleep(100_000);
            throw new IOException("The connection is broken.");
        }

        List<object[]> rows = [];
        long thereUs = Latency();
        world.Clock.In(thereUs, () => rows = Execute(statements));
        bool isLost = world.Happens(
            0.04, replica, isWrite ? "replies to a log write lost" : "other replies lost", isBrief: isWrite);
        if (isLost && world.Happens(0.15, replica, "pauses"))
        {
            replica.Pause(); // only the next owner can tell it what became of the request
        }

        thread.Sleep(thereUs + Latency());
        return isLost ? throw new IOException("The connection is broken.") : rows;
    }

    private List<object[]> Execute(string statements)
    {
        List<object[]> rows = replica.Store.Tables.Execute(statements);
        if (statements.Contains(" SET log_id", StringComparison.Ordinal) && rows is [[0L]])
        {
            world.Count(replica, "takeovers that lost a race");
        }

        return rows;
    }

    private long Latency() => world.Chance.Between(100, world.Chance.Chance(0.15) ? 700_000 : 2_000);
}
