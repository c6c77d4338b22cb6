using System.Data.Common;
using System.Transactions;
using Ccr.Bench.TwoNode;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Bench.Db;

/// <summary>
/// A manager in this process that serves both databases for real, scans and all, and an application's scopes. Npgsql
/// does not reset a connection that was enlisted (DISCARD ALL); so ours are not reset either.
/// </summary>
internal sealed class ScopeNode : IAsyncDisposable
{
    private readonly IHost _host;
    private readonly CcrClient _client;
    private readonly CcrTransactions _ccr;
    private readonly CcrTransactions _deciding;
    private readonly PlainScopes _application;
    private readonly NpgsqlDataSource[] _sources;

    private ScopeNode(IHost host, CcrClient client, DbAddresses databases)
    {
        _host = host;
        _client = client;
        _sources =
        [
            .. DbAddresses.Names.Select((_, i) => NpgsqlDataSource.Create(
                databases.ConnectionString(i, "Enlist=false;No Reset On Close=true;Maximum Pool Size=80"))),
        ];
        _ccr = new CcrTransactions(client, DbAddresses.Names.Select((_, i) => Database(databases, i, decidedBy: null)));
        XaDatabase orders = Database(databases, 0, decidedBy: null);
        Deciding = [orders, Database(databases, 1, orders)];
        _deciding = new CcrTransactions(client, Deciding);
        _application = new PlainScopes(databases);
    }

    /// <summary>The pools of managed mode and of the verification.</summary>
    internal IReadOnlyList<NpgsqlDataSource> Sources => _sources;

    /// <summary>Both databases; the first one decides.</summary>
    internal IReadOnlyList<XaDatabase> Deciding { get; }

    internal static async Task<ScopeNode> StartAsync(string data, DbAddresses databases)
    {
        HostApplicationBuilder builder = Child.Quiet();
        builder.Services.AddCcrManager(options =>
        {
            options.Node = $"scopes{Environment.ProcessId}"; // one of several on these databases
            options.Data = data;
            options.Lanes = 1;
            options.Trace = false;
        });
        builder.Services.AddCcrDatabases(options =>
        {
            options.Drivers["postgresql"] = NpgsqlFactory.Instance;
            options.Databases["orders"] = new DatabaseOptions { Connection = databases.ConnectionString(0) };
            options.Databases["stock"] = new DatabaseOptions { Connection = databases.ConnectionString(1) };
        });
        IHost host = builder.Build();
        await host.StartAsync();
        return new ScopeNode(host, await CcrClient.ConnectAsync(new NodeLayout(data).ManagerSocket), databases);
    }

    /// <summary>The manager's log decides.</summary>
    internal void RunAssisted(int row) => RunAssisted(_ccr, row);

    /// <summary>One of the databases decides (ADR 0012).</summary>
    internal void RunDeciding(int row) => RunAssisted(_deciding, row);

    private void RunAssisted(CcrTransactions ccr, int row)
    {
        using TransactionScope scope = PlainScopes.NewScope();
        ccr.Assist("orders", "stock");
        _application.UpdateBoth(row);
        scope.Complete();
    }

    internal void RunManaged(int row)
    {
        using TransactionScope scope = PlainScopes.NewScope();
        Update(_ccr, "orders", row);
        Update(_ccr, "stock", row);
        scope.Complete();
    }

    public async ValueTask DisposeAsync()
    {
        await _ccr.DisposeAsync();
        await _deciding.DisposeAsync();
        foreach (NpgsqlDataSource source in _sources)
        {
            await source.DisposeAsync();
        }

        await _client.DisposeAsync();
        await _host.StopAsync();
        _host.Dispose();
    }

    private XaDatabase Database(DbAddresses databases, int place, XaDatabase? decidedBy) =>
        new(DbAddresses.Names[place], _sources[place], PostgreSqlDialect.Instance)
        {
            KeepsStatements = true,
            DecidedBy = decidedBy,
        };

    private static void Update(CcrTransactions ccr, string database, int row)
    {
        using XaConnection connection = ccr.Open(database);
        using DbCommand command = connection.CreateCommand();
        command.CommandText = DbAddresses.UpdateOf(row);
        command.ExecuteNonQuery();
    }
}
