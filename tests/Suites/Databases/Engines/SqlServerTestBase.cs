using System.Transactions;
using Ccr.Engines.Tests.StandIn;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.Engines.Tests;

/// <summary>A program with the databases orders and billing on a stand-in. Each has a table sales.</summary>
public abstract class SqlServerTestBase : IAsyncLifetime
{
    private protected StandInServer Server { get; } = new();

    private protected FakeLogger<CcrRuntime> Log { get; } = new();

    protected CcrRuntime Runtime { get; private set; } = null!;

    protected (string Orders, string Billing) Stored => (Server.Keys("orders.sales"), Server.Keys("billing.sales"));

    public virtual ValueTask InitializeAsync()
    {
        Server.Tables["orders.sales"] = new Table("id");
        Server.Tables["billing.sales"] = new Table("id");
        Server.Tables["home.sales"] = new Table("id");
        return ValueTask.CompletedTask;
    }

    public virtual async ValueTask DisposeAsync()
    {
        await (Runtime?.DisposeAsync() ?? ValueTask.CompletedTask);
        Server.Dispose();
        Assert.True(Server.Unsupported.IsEmpty, string.Join('\n', Server.Unsupported));
    }

    protected static async Task InScopeAsync(Func<Task> work, bool completes = true)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        await work();
        if (completes)
        {
            scope.Complete();
        }
    }

    protected async Task StartAsync(string more = "", Action<CcrBuilder>? add = null) =>
        Runtime = await CcrRuntime.StartAsync(setup =>
        {
            setup.UseLoggerFactory(new LoggerFactory([new FakeLoggerProvider(Log.Collector)]))
                .AddSqlServer("orders", Server.ConnectionString("orders", more))
                .AddSqlServer("billing", Server.ConnectionString("billing", more));
            add?.Invoke(setup);
        });

    protected async Task ExecuteAsync(string database, string sql, object? parameters = null)
    {
        await using DbConnection connection = Runtime.CreateConnection(database);
        await connection.ExecuteAsync(sql, parameters);
    }

    protected async Task SellAsync(int id, params string[] databases)
    {
        foreach (string database in databases)
        {
            await ExecuteAsync(database, "INSERT INTO sales (id) VALUES (@id)", new { id });
        }
    }

    /// <summary>Runs before the next request that contains the text.</summary>
    private protected void Once(string text, Action<Session> action) => Server.Before = (session, sql) =>
    {
        if (sql.Contains(text, StringComparison.Ordinal))
        {
            Server.Before = null;
            action(session);
        }
    };

    protected void FailOnce(string text, int error) => Once(text, _ => throw new ServerException(error, "Injected."));
}
