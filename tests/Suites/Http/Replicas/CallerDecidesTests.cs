using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Ccr.Grpc;
using Dapper;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests.Replicas;

/// <summary>The caller's database decides a call, and neither manager writes to its log (ADR 0051).</summary>
[Trait("Category", "Long")]
public sealed class CallerDecidesTests(World world, ITestOutputHelper output) : DecidedCallTest(world, output)
{
    private static readonly CcrRunOptions Once = new() { RetriesMax = 0 };

    private readonly PostgreSqlCluster _server = world.Cluster;
    private WebApplication _caller = null!;
    private Uri _depot = null!;

    /// <summary>Each of these records is a flush. Heartbeats commit too, a few times a second.</summary>
    [Theory]
    [InlineData("add", 1, false)]
    [InlineData("add", 1, true)]
    [InlineData("read", 0, false)]
    public async Task A_call_costs_three_flushes_and_one_that_only_reads_costs_one(
        string path, int prepared, bool hasOwnStore)
    {
        const int Calls = 200;
        await StartBothAsync(hasOwnStore);
        await CallAsync(path, NewRow());
        await AskAsync(Shop, "CREATE EXTENSION pg_walinspect");
        string start = await AskAsync(Shop, "SELECT pg_current_wal_flush_lsn()::text");

        for (int i = 0; i < Calls; i++)
        {
            await CallAsync(path, NewRow());
        }

        string records = $"pg_get_wal_records_info('{start}', pg_current_wal_flush_lsn())";
        int[] counts = [.. (await AskAsync(Shop, $"""
            SELECT concat_ws(' ', count(*) FILTER (WHERE record_type = 'PREPARE'),
                count(*) FILTER (WHERE record_type = 'COMMIT_PREPARED'), count(*) FILTER (WHERE record_type = 'COMMIT'))
            FROM {records} WHERE resource_manager = 'Transaction'
            """)).Split(' ').Select(text => int.Parse(text, CultureInfo.InvariantCulture))];
        Assert.Equal([prepared * Calls, prepared * Calls], counts[..2]);
        Assert.InRange(counts[2], Calls, Calls * 3 / 2);
    }

    [Theory]
    [InlineData("SET LOCAL ROLE pg_read_all_data")]
    [InlineData("SET TRANSACTION READ ONLY")]
    public async Task A_caller_that_may_not_write_the_decision_commits_through_the_logs(string restriction)
    {
        await StartBothAsync();
        int row = NewRow();

        await CallAsync("add", row, restriction);

        await ExpectAsync(row, 1, 1);
    }

    [Fact]
    public async Task A_commit_that_the_callers_database_refuses_rolls_the_service_back()
    {
        await StartBothAsync();
        await AskAsync(Shop, "ALTER TABLE t ADD UNIQUE (id) INITIALLY DEFERRED");
        int row = NewRow();

        await Assert.ThrowsAsync<CcrRolledBackException>(() => CallAsync("add", row, $"INSERT INTO t VALUES ({row})"));

        await ExpectAsync(row, 0, 0);
    }

    [Fact]
    public async Task It_decides_a_gRPC_call_too()
    {
        (string web, string grpc) = ($"http://127.0.0.1:{KeptPort.Take()}", $"http://127.0.0.1:{KeptPort.Take()}");
        GrpcService words = new();
        WebApplication service = await StartServiceAsync(
            settings:
            [
                $"--Kestrel:Endpoints:Web:Url={web}", $"--Kestrel:Endpoints:Grpc:Url={grpc}",
                "--Kestrel:Endpoints:Grpc:Protocols=Http2",
            ],
            add: builder => builder.Services.AddSingleton(words)
                .AddSingleton<IServiceMethodProvider<GrpcService>>(words).AddGrpc().AddCcrInterceptor(),
            map: app => app.MapGrpcService<GrpcService>());
        words.Work = async (word, _) =>
        {
            await InsertAsync(CcrOf(service), int.Parse(word, CultureInfo.InvariantCulture));
            return word;
        };
        CcrRuntime ccr = CcrOf(await StartCallerAsync(new Uri(web)));
        using GrpcChannel channel = GrpcChannel.ForAddress(grpc);
        int row = 0;

        await UntilDecidedAsync(() => ccr.RunAsync(async _ =>
        {
            await InsertAsync(ccr, row = NewRow());
            await channel.Intercept(new CcrClientInterceptor("depot")).CallAsync(MethodType.Unary, $"{row}");
        }));

        await ExpectAsync(row, 1, 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_snapshot_of_both_databases_has_each_call_in_both_or_in_neither(bool hasOwnStore)
    {
        await StartBothAsync(hasOwnStore);
        WebApplication reader = await StartAsync(
            [
                .. SettingsOf("shop", Shop), $"--ConnectionStrings:depot={ConnectionStringOf(Depot, "")}",
                .. ShopSettings,
            ],
            builder => builder.Services.AddCcr(ccr => ccr.AddPostgreSql("depot")), null);
        int before = await DecisionsAsync();
        using CancellationTokenSource enough = new();
        Task sales = Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            while (!enough.IsCancellationRequested)
            {
                await CallAsync("add", NewRow());
            }
        }));

        List<long> differences = [];
        while (differences.Count < 40)
        {
            differences.Add(await CcrOf(reader).ReadAsync(
                ["own", "depot"], async _ => await RowsAsync("own") - await RowsAsync("depot")));
        }

        await enough.CancelAsync();
        await sales;
        Assert.All(differences, difference => Assert.Equal(0, difference));
        Assert.True(await DecisionsAsync() > before + 40);

        async Task<long> RowsAsync(string database) =>
            await (await CcrOf(reader).OpenAsync(database)).QuerySingleAsync<long>("SELECT count(*) FROM t");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Old_decisions_are_deleted(bool hasOwnStore)
    {
        await StartBothAsync(hasOwnStore);

        await _server.ExecuteAsync("UPDATE ccr.decisions SET at = at - interval '1 hour' WHERE committed", Shop);

        await Until.TrueAsync(async () => await DecisionsAsync() == 0, "the decisions are deleted", 180_000);
    }

    private async Task StartBothAsync(bool hasOwnStore = false)
    {
        await UseOwnStoreAsync(hasOwnStore);
        WebApplication service = await StartServiceAsync(map: app => app.MapPost(
            "/read/{row:int}", async (CcrRuntime ccr) => await (await ccr.OpenAsync("own")).ExecuteAsync("TABLE t")));
        _caller = await StartCallerAsync(_depot = new(service.Urls.First()), ShopSettings);
        await UntilDecidedAsync(_caller, _depot);
    }

    private Task CallAsync(string path, int row, string? last = null) => CcrOf(_caller).RunAsync(
        async cancel =>
        {
            await InsertAsync(CcrOf(_caller), row);
            (await ClientOf(_caller).PostAsync(new Uri(_depot, $"{path}/{row}"), null, cancel))
                .EnsureSuccessStatusCode();
            if (last is not null)
            {
                await (await CcrOf(_caller).OpenAsync("own", cancel)).ExecuteAsync(last);
            }
        },
        Once);
}
