using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Transactions;
using Ccr.Client.Watching;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Failures whose errors do not pass through Ccr, and what the log and the metrics say.</summary>
[Trait("Category", "Integration")]
public sealed class FailedTransactionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string FailsAtLastRow = "SELECT 1 / (5000 - n) FROM generate_series(1, 5000) n";

    [Theory]
    [InlineData("managed")]
    [InlineData("lent")]
    [InlineData("assisted")]
    public async Task An_error_while_rows_are_read_is_a_failure_and_a_wanted_rollback_is_not(string mode)
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock]);
        TransactionJournal journal = ccr.Parts.Health.Journal;

        await InScopeAsync("SELECT 1");
        await Assert.ThrowsAsync<PostgresException>(() => InScopeAsync(FailsAtLastRow));
        await Until.TrueAsync(() => journal.Open.Length == 0, "both have ended");
        Assert.Equal("stock", Assert.Single(journal.Failures).Reason.Subject);

        await Assert.ThrowsAsync<PostgresException>(() => ccr.RunAsync(_ => WorkAsync(FailsAtLastRow)));
        Assert.Equal(2, journal.Failures.Length);
        Assert.Equal(("stock", "22012"), (journal.Failures[0].Reason.Subject, journal.Failures[0].Reason.Code));

        int attempts = 0;
        await ccr.RunAsync(async _ =>
        {
            using TransactionScope? inner = attempts == 0 ? new(
                TransactionScopeOption.Required, new TransactionOptions { IsolationLevel = IsolationLevel.Unspecified },
                TransactionScopeAsyncFlowOption.Enabled) : null;
            await WorkAsync(++attempts < 3 ? "DO $$BEGIN RAISE 'again' USING ERRCODE = '40001'; END$$" : "SELECT 1");
        });
        Assert.Equal((3, 2), (attempts, journal.Failures.Length));

        async Task InScopeAsync(string sql)
        {
            using TransactionScope scope = Scope();
            await WorkAsync(sql);
        }

        async Task WorkAsync(string sql)
        {
            if (mode == "assisted")
            {
                ccr.Assist("stock");
            }

            await using DbConnection connection = mode switch
            {
                "managed" => await ccr.OpenAsync("stock"),
                "lent" => ccr.OpenNpgsql("stock"),
                _ => await OpenOwnAsync(stock),
            };
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = sql;
            await using DbDataReader rows = await command.ExecuteReaderAsync();
            while (await rows.ReadAsync())
            {
                Assert.False(await rows.IsDBNullAsync(0));
            }
        }
    }

    [Fact]
    public async Task The_span_of_a_transaction_whose_statement_failed_is_an_error()
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock]);
        using Activity request = new Activity("request").Start();
        ConcurrentQueue<(ActivityStatusCode, object?)> spans = [];
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Ccr",
            Sample = (ref span) => span.Name == "ccr.action" && span.Parent.TraceId == request.TraceId
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (span.OperationName == "ccr.action" && span.TraceId == request.TraceId)
                {
                    spans.Enqueue((span.Status, span.GetTagItem("error.type")));
                }
            },
        };
        ActivitySource.AddActivityListener(listener);

        await Assert.ThrowsAsync<IOException>(() => ccr.RunAsync(_ => throw new IOException("the program's own")));
        await Until.TrueAsync(() => spans.Count == 1, "the first span has ended");
        await Assert.ThrowsAsync<PostgresException>(() => ccr.RunAsync(
            async stop => await ExecuteAsync(await ccr.OpenAsync("stock", stop), "DELETE FROM missing")));
        await Until.TrueAsync(() => spans.Count == 2, "the second span has ended");

        Assert.Equal<(ActivityStatusCode, object?)>(
            [(ActivityStatusCode.Unset, null), (ActivityStatusCode.Error, "42P01")], spans.ToArray());
    }

    [Fact]
    public async Task RunAsync_counts_the_wrapped_errors_and_the_commits_of_a_driver_that_is_alone()
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock]);
        TransactionJournal journal = ccr.Parts.Health.Journal;

        await ccr.RunAsync(_ => WorkAsync("INSERT INTO t VALUES (1)"));
        await Assert.ThrowsAsync<IOException>(() => ccr.RunAsync(_ => throw new IOException("the program's own")));
        await Assert.ThrowsAsync<IOException>(() => ccr.RunAsync(_ => WorkAsync("INSERT INTO missing VALUES (1)")));

        Assert.Equal("42P01", Assert.Single(journal.Failures).Reason.Code);
        Assert.Equal([("committed", 1), ("rolled_back", 2), ("unknown", 0)], journal.Totals);

        async Task WorkAsync(string sql)
        {
            try
            {
                await using DbConnection connection = await OpenOwnAsync(stock);
                await ExecuteAsync(connection, sql);
            }
            catch (DbException e)
            {
                throw new IOException("The repository has failed.", e);
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_that_a_drivers_own_connection_refuses_is_a_failure(bool isAssisted)
    {
        Db stock = await DatabaseAsync("stock");
        await stock.AskAsync("ALTER TABLE t ADD UNIQUE (id) DEFERRABLE INITIALLY DEFERRED");
        await using CcrRuntime ccr = await StartAsync([stock]);

        await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async _ =>
        {
            if (isAssisted)
            {
                ccr.Assist("stock");
            }

            await using DbConnection connection = await OpenOwnAsync(stock);
            await ExecuteAsync(connection, "INSERT INTO t VALUES (1), (1)");
        }));

        await Until.TrueAsync(() => ccr.Parts.Health.Journal.Open.Length == 0, "it has ended");
        Assert.Single(ccr.Parts.Health.Journal.Failures);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_idle_connection_that_the_server_has_closed_is_no_problem(bool isChecked)
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock]);
        await WriteAsync(ccr, 1, stock);
        await using (DbConnection pooled = await ccr.Database("stock").Source.OpenConnectionAsync())
        {
            string session = $"SELECT 1 FROM pg_stat_activity WHERE pid = {((NpgsqlConnection)pooled).ProcessID}";
            await ExecuteAsync(pooled, "SET idle_session_timeout = 50");
            await Until.TrueAsync(async () => await stock.AskAsync(session) == "", "the server has closed it");
        }

        for (int row = 2; row < 6; row++) // the pool may have other connections
        {
            Assert.Null(isChecked ? await ConnectionProbe.WhyNotAsync(ccr.Database("stock"), Wait.Token()) : null);
            await ccr.RunAsync(async cancel => await InsertAsync(await ccr.OpenAsync("stock", cancel), row));
        }

        Assert.Empty(ccr.Parts.Health.Journal.Failures);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_log_and_the_metrics_show_failing_transactions()
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock], builder => builder.UseName("counted"));
        await MeasuresAsync("ccr.transaction.ended rolled_back 0");

        await Until.TrueAsync(
            async () =>
            {
                await Assert.ThrowsAnyAsync<DbException>(() => ccr.RunAsync(
                    async stop => await ExecuteAsync(await ccr.OpenAsync("stock", stop), "DELETE FROM missing")));
                return Seen.Values(1471, "Cause").Length > 0;
            },
            "the failures are logged", 60_000);
        await MeasuresAsync("ccr.problem.subject transactions-failing stock 1");
        await WriteAsync(ccr, 1, stock);
        await MeasuresAsync("ccr.transaction.ended committed 1");

        await Until.TrueAsync(() => Seen.Lines("no longer failing").Length == 1, "their end is logged", 90_000);
        Assert.Contains("is at stock: 42P01", Assert.Single(Seen.Values(1471, "Cause")));

        Task MeasuresAsync(string series) =>
            Until.TrueAsync(() => Measure(ccr.Parts.Client.Manager!.Node.Value).Contains(series), series, 60_000);
    }

    private static async Task<DbConnection> OpenOwnAsync(Db database)
    {
        NpgsqlConnection connection = new(database.Text);
        await connection.OpenAsync();
        return connection;
    }

    /// <summary>Each series of one node, with the values of its further tags.</summary>
    private static List<string> Measure(string node)
    {
        List<string> series = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: "Ccr", IsObservable: true })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((of, value, tags, _) =>
        {
            if (node.Equals(tags[0].Value as string, StringComparison.Ordinal))
            {
                series.Add($"{of.Name} {string.Join(' ', tags[1..].ToArray().Select(tag => tag.Value))} {value}");
            }
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return series;
    }
}
