using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>The depot's handler writes through a view to a MyISAM table, which no rollback undoes.</summary>
[Trait("Category", "Long")]
[Needs("mariadbd")]
public sealed class IncompleteRollbackTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private const string Conflict = "DO $$ BEGIN RAISE serialization_failure; END $$";

    [Fact]
    public async Task The_caller_does_not_retry_wherever_the_conflict_is()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await server.ExecuteAsync(
            "CREATE TABLE kept (id int) ENGINE = MyISAM; CREATE VIEW keeping AS SELECT * FROM kept");
        WebApplication service = await StartAsync(
            [.. SettingsOf("depot", Depot), "--Ccr:ServeAs=depot"],
            builder => builder.Services.AddCcr(ccr => ccr.AddMariaDb("stock", server.TcpConnectionString())),
            app => app.MapPost("/keep/{row:int}/{fails:bool}", async (int row, bool fails, CcrRuntime ccr) =>
            {
                await ExecuteAsync(ccr, "stock", $"INSERT INTO keeping VALUES ({row})");
                await ExecuteAsync(ccr, "own", fails ? Conflict : "SELECT 1");
            }));
        Uri depot = new(service.Urls.First());
        WebApplication shop = await StartCallerAsync(depot);

        foreach (bool failsInHandler in (bool[])[true, false])
        {
            int row = NewRow();
            CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(() => CcrOf(shop).RunAsync(
                async cancel =>
                {
                    await InsertAsync(CcrOf(shop), row);
                    using HttpResponseMessage response =
                        await ClientOf(shop).PostAsync(new Uri(depot, $"keep/{row}/{failsInHandler}"), null, cancel);
                    response.EnsureSuccessStatusCode();
                    await ExecuteAsync(CcrOf(shop), "own", Conflict);
                }));

            Assert.Equal(RefusalCode.EffectOutside, error.Refusal.Code);
            Assert.Contains("kept (MyISAM)", error.Message, StringComparison.Ordinal);
            Assert.Equal("1", await server.ScalarAsync($"SELECT count(*) FROM kept WHERE id = {row}"));
        }

        await StopAsync(service);
    }

    private static async Task ExecuteAsync(CcrRuntime ccr, string database, string sql)
    {
        await using DbCommand command = (await ccr.OpenAsync(database)).CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }
}
