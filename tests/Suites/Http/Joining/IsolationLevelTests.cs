using System.Data;
using System.Data.Common;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using static System.Data.IsolationLevel;

namespace Ccr.Http.Tests;

/// <summary>A stronger isolation level is granted or refused, and never ignored.</summary>
[Trait("Category", "Integration")]
public sealed class IsolationLevelTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private const string Show = "SHOW transaction_isolation";

    private static readonly CcrRunOptions Strict = new() { IsolationLevel = Serializable };

    [Fact]
    public async Task A_branch_that_has_begun_refuses_a_stronger_level_and_serves_a_weaker_one()
    {
        // The inbox begins the branch before a message's handler runs.
        await Places["message"](() => RefusedAsync(() => OpenAsync(Serializable)), () => { });
        foreach (string place in Places.Keys.Except(["message"]))
        {
            await Places[place](
                async () =>
                {
                    DbConnection first = await OpenAsync(RepeatableRead);
                    Assert.Equal("repeatable read", await first.ExecuteScalarAsync<string>(Show));
                    Assert.Same(first, await OpenAsync(ReadCommitted));
                    Assert.Same(first, await OpenAsync(Unspecified));
                    await RefusedAsync(() => OpenAsync(Serializable));
                    await RefusedAsync(() => first.BeginTransactionAsync(Serializable).AsTask());
                    await RefusedAsync(() => Ccr.RunAsync(_ => first.ExecuteAsync(Show), Strict));
                },
                () => { });
        }
    }

    [Fact]
    public async Task A_handler_gets_the_level_of_its_options_in_every_way()
    {
        await Places["HTTP"](() => Ccr.RunAsync(CheckAsync, Strict), () => { });
        await Places["gRPC"](() => Ccr.RunAsync(CheckAsync, Strict), () => { });

        async Task CheckAsync(CancellationToken cancel)
        {
            await using DbConnection created = Ccr.CreateConnection("own");
            await created.OpenAsync(cancel);
            Assert.Equal("serializable", await created.ExecuteScalarAsync<string>(Show));
            await (await created.BeginTransactionAsync(Serializable, cancel)).CommitAsync(cancel);
            Assert.Equal("serializable", await Ccr.RunAsync(_ => LevelAsync(), Strict, cancel));
            Assert.Equal("Serializable", $"{System.Transactions.Transaction.Current!.IsolationLevel}");
        }
    }

    [Fact]
    public async Task A_handlers_RunAsync_gives_its_level_to_OpenNpgsql()
    {
        await Places["HTTP"](
            async () => Assert.Equal(
                "serializable",
                await Ccr.RunAsync(_ => Ccr.OpenNpgsql("own").ExecuteScalarAsync<string>(Show), Strict)),
            () => { });
    }

    [Theory]
    [InlineData("SELECT count(*) FROM t", true)]
    [InlineData("INSERT INTO t VALUES (2)", false)]
    public async Task A_handler_gets_its_level_if_earlier_requests_have_only_read(string earlier, bool isGranted)
    {
        Func<Task<string>>[] ways =
        [
            () => Ccr.RunAsync(_ => LevelAsync(), Strict),
            async () =>
            {
                await OpenAsync(Serializable);
                return await LevelAsync();
            },
        ];
        foreach (Func<Task<string>> way in ways)
        {
            Exception? refusal = null;
            Exception? error = await Record.ExceptionAsync(() => Caller.RunAsync(async _ =>
            {
                await PostAsync(async () => await (await OpenAsync(Unspecified)).ExecuteAsync(earlier));
                await PostAsync(async () =>
                {
                    refusal = await Record.ExceptionAsync(async () => Assert.Equal("serializable", await way()));
                    await InsertAsync(Ccr, 1);
                });
            }));

            Assert.Equal(isGranted ? null : typeof(InvalidOperationException), refusal?.GetType());
            Assert.False(isGranted && error is not null, $"{error}");
        }

        Assert.True(!isGranted || await CountAsync(Middle, 1) == ways.Length);
        await Until.TrueAsync(async () => await PreparedAsync(Middle) == 0, "nothing stays prepared");
    }

    [Fact]
    [Needs("mariadbd")]
    public async Task MariaDB_has_its_default_level_and_the_level_of_a_handler()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await server.ExecuteAsync("CREATE TABLE t (id int); INSERT INTO t VALUES (1)");
        WebApplication service = await StartServiceAsync(
            settings: ["--Ccr:Application=bank", "--Ccr:ServeAs=bank"],
            add: builder => builder.Services.AddCcr(ccr => ccr.AddMariaDb("maria", server.ConnectionString())),
            map: app =>
            {
                app.MapPost("/default", (CcrRuntime ccr) => ccr.RunAsync(_ => AtDefaultAsync(ccr)));
                app.MapPost("/strict", (CcrRuntime ccr) => ccr.RunAsync(_ => LocksWhatItReadsAsync(ccr), Strict));
            });
        WebApplication caller = await StartAsync(
            [.. SettingsOf("till", await NewDatabaseAsync()), $"--Ccr:Services:bank={service.Urls.First()}"],
            null,
            null);

        await CcrOf(service).RunAsync(_ => AtDefaultAsync(CcrOf(service)));
        foreach (string path in (string[])["default", "strict"])
        {
            await CcrOf(caller).RunAsync(async cancel => (await ClientOf(caller)
                .PostAsync(new Uri($"{service.Urls.First()}/{path}"), null, cancel)).EnsureSuccessStatusCode());
        }

        await StopAsync(service);

        static async Task AtDefaultAsync(CcrRuntime ccr)
        {
            XaDatabase maria = ccr.Database("maria");
            DbConnection first = await maria.OpenAsync();
            Assert.Same(first, await maria.OpenAsync(new XaOpenOptions { Isolation = RepeatableRead }));
            await RefusedAsync(() => maria.OpenAsync(new XaOpenOptions { Isolation = Serializable }).AsTask());
        }

        async Task LocksWhatItReadsAsync(CcrRuntime ccr)
        {
            await (await ccr.OpenAsync("maria")).ExecuteAsync("SELECT * FROM t");
            await Assert.ThrowsAnyAsync<DbException>(() => server.ExecuteAsync("SELECT * FROM t FOR UPDATE NOWAIT"));
        }
    }

    private static async Task RefusedAsync(Func<Task> ask) =>
        Assert.Contains("isolation level", (await Assert.ThrowsAsync<InvalidOperationException>(ask)).Message);

    private async Task<DbConnection> OpenAsync(IsolationLevel level) =>
        await Ccr.Database("own").OpenAsync(new XaOpenOptions { Isolation = level });

    private async Task<string> LevelAsync() => await (await Ccr.OpenAsync("own")).QuerySingleAsync<string>(Show);
}
