using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Ccr.Resources.Xa;

namespace Ccr.Simulation.Store;

/// <summary>Answers the product's statements in the application's databases at once, as MariaDB would.</summary>
internal sealed class SimDriver(StoreWorld world, SimReplica replica) : DbProviderFactory
{

    internal static DataTableReader ReaderOf(List<object[]> rows)
    {
        using DataTable table = new() { Locale = CultureInfo.InvariantCulture };
        foreach (object _ in rows is [object[] first, ..] ? first : [])
        {
            table.Columns.Add(null, typeof(object));
        }

        rows.ForEach(row => table.Rows.Add(row));
        return table.CreateDataReader();
    }

    public override DbConnectionStringBuilder CreateConnectionStringBuilder() => new();

    public override DbConnection CreateConnection() => new Connection(this);

    private static object[] RowOf(XaName name)
    {
        (string gtrid, string bqual) = name.ToXid();
        return [XaName.FormatId, gtrid.Length, bqual.Length, $"'{gtrid}','{bqual}',{XaName.FormatId}"];
    }

    private List<object[]> Answer(string database, string query)
    {
        // Sessions are not modelled here. The product ends them on another thread, which must not touch the world.
        if (query.Contains("information_schema.processlist", StringComparison.Ordinal)
            || query == "SHOW ENGINE INNODB STATUS")
        {
            return [];
        }

        SimSqlServer server = replica.ServerOf(database);
        if (server.IsDown || replica.IsCutOff)
        {
            throw new IOException("The server does not answer.");
        }

        if (query.StartsWith("XA RECOVER", StringComparison.Ordinal))
        {
            return world.Fault == StoreFault.ScanShowsNothing ? [] :
            [
                .. world.Transactions.Where(one => one.IsPrepared)
                    .SelectMany(one => one.NamesOn(server)).Select(RowOf),
            ];
        }

        if (query.Split("XA COMMIT ") is [_, string xid])
        {
            foreach (SimTransaction one in world.Transactions.FindAll(one => one.IsPrepared))
            {
                foreach (XaName name in one.NamesOn(server).Where(name => xid.Equals(RowOf(name)[^1])))
                {
                    world.Count(replica, "committed without a takeover", one.Action);
                    one.Commit(name);
                }
            }

            return [];
        }

        if (query.Contains(MySqlFacts.Query.Columns, StringComparison.Ordinal))
        {
            return
            [
                .. server.Databases.Where(one => one == database || query != MySqlFacts.Query.With())
                    .Select(one => new object[] { "1", "", server.IdentityOf(one), one, "3306", server.Machine, "" }),
            ];
        }

        if (query.Contains("read_only", StringComparison.Ordinal))
        {
            return [["OFF", "OFF"]];
        }

        // No database decides, so none has that table. The product would take an exception for an outage.
        if (!query.Contains("information_schema.tables", StringComparison.Ordinal)
            && !query.StartsWith("SET SESSION", StringComparison.Ordinal))
        {
            world.Fail($"Exception: The simulated database does not know this statement: {query}");
        }

        return [];
    }

    private sealed class Connection(SimDriver driver) : DbConnection
    {
        [AllowNull]
        public override string ConnectionString { get; set; } = "";

        public override string Database =>
            (string)new DbConnectionStringBuilder { ConnectionString = ConnectionString }["Database"];

        public override string DataSource => "";

        public override string ServerVersion => "MariaDB";

        public override ConnectionState State => ConnectionState.Open;

        public override void Open()
        {
        }

        public override void Close()
        {
        }

        public override void ChangeDatabase(string databaseName) => throw new NotSupportedException();

        protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
            throw new NotSupportedException();

        protected override DbCommand CreateDbCommand() => new Query(text => driver.Answer(Database, text));
    }

    private sealed class Query(Func<string, List<object[]>> answer) : DbCommand
    {
        [AllowNull]
        public override string CommandText { get; set; } = "";

        public override int CommandTimeout { get; set; }

        public override CommandType CommandType { get; set; }

        public override bool DesignTimeVisible { get; set; }

        public override UpdateRowSource UpdatedRowSource { get; set; }

        protected override DbConnection? DbConnection { get; set; }

        protected override DbTransaction? DbTransaction { get; set; }

        protected override DbParameterCollection DbParameterCollection => throw new NotSupportedException();

        public override object? ExecuteScalar() => answer(CommandText).FirstOrDefault()?[0];

        public override int ExecuteNonQuery() => answer(CommandText).Count;

        public override void Cancel()
        {
        }

        public override void Prepare() => throw new NotSupportedException();

        protected override DbParameter CreateDbParameter() => throw new NotSupportedException();

        protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => ReaderOf(answer(CommandText));
    }
}
