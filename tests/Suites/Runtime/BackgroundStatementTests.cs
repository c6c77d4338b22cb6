using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What Ccr's own statements show in traces, and what they cost the server.</summary>
public sealed class BackgroundStatementTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false, true, true)]
    [InlineData(false, false, false)]
    [InlineData(true, false, false)]
    [InlineData(false, false, true)]
    [InlineData(true, false, true)]
    public async Task They_make_no_spans_and_never_show_the_state_of_a_slot(
        bool isMariaDb, bool isAddedInCode, bool samplesAll)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        ConcurrentQueue<string> spans = [];
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name is "Npgsql" or "MySqlConnector",
            Sample = (ref span) => samplesAll || span.Parent == default
                || span.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = span => spans.Enqueue(string.Join(' ', span.TagObjects)),
        };
        ActivitySource.AddActivityListener(listener);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
        {
            setup.UseName("shop").UseLogInDatabase("orders").UseLoggerFactory(Seen);
            _ = isAddedInCode
                ? setup.AddPostgreSql("orders", orders.Text)
                : setup.UseConfiguration(Configuration(orders.Settings));
        });
        ((SqlSlot)ccr.Parts.Manager!.Runner.Own!.Slot).Write("key", "secret"u8);

        string[] seen = [.. spans.Where(span => span.Contains($"{orders.Gate.Port}", StringComparison.Ordinal))];
        string key = Convert.ToBase64String("secret"u8);
        Assert.Contains(key, await orders.AskAsync($"SELECT state FROM ccr{(isMariaDb ? '_' : '.')}slots"));
        Assert.All(seen, span => Assert.DoesNotContain(key, span));
        Assert.Equal(samplesAll && !isAddedInCode, seen.Length > 0);
    }

    [Fact]
    public async Task The_locks_of_prepared_branches_are_listed_without_compiling_the_query()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'not compiled'");
        await using NpgsqlConnection connection =
            new($"{orders.Text};Pooling=false;Username={HostedPostgreSql.Superuser}");
        await connection.OpenAsync();
        await ExecuteAsync(connection, "SET jit = on; SET jit_dump_bitcode = on");

        IReadOnlyList<OrphanDetails> locks = await PostgreSqlDialect.Instance.OrphansAsync(connection);

        await orders.AskAsync("ROLLBACK PREPARED 'not compiled'");
        Assert.Contains(locks, one => one.NativeName == "not compiled");
        Assert.Empty(Directory.GetFiles(_cluster.DataFolder, "*.bc"));
    }
}
