using Ccr.Runtime.Tests;

namespace Ccr.Brokers.Tests;

/// <summary>The MassTransit sample prints what its README shows, and is then killed between two commits.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class SampleTests(SharedBroker shared)
{
    private const string Project = "MassTransitOutbox";

    [Fact]
    public async Task The_points_of_each_sale_are_awarded_once()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.ExecuteAsync("CREATE USER shop IN ROLE pg_read_all_stats");
        await server.ExecuteAsync("CREATE DATABASE sales OWNER shop");
        await server.ExecuteAsync("CREATE DATABASE loyalty OWNER shop");
        using TcpProxy gate = new(server.Port);
        string login = $"Host=127.0.0.1;Port={gate.Port};Username=shop;SSL Mode=Disable;GSS Encryption Mode=Disable";
        await using Sample sample = new(
            Project, $"ConnectionStrings:broker={broker.Address}", $"ConnectionStrings:sales={login};Database=sales",
            $"ConnectionStrings:loyalty={login};Database=loyalty");
        await sample.ServeAsync();
        await sample.LogsAsync("Bus started");
        foreach ((string[] words, string prints) in Sample.SessionOf(Project))
        {
            Assert.Equal(prints, await sample.CurlAsync(words));
            await AwardedAsync();
        }

        Task committing = gate.SwallowAsync("COMMIT PREPARED"); // the consumer's, before its acknowledgement
        await sample.PostAsync("sales/alice/100");
        await committing;
        await sample.KillAsync();
        gate.Open();
        await sample.ServeAsync();
        await sample.PostAsync("sales/alice/10");

        await AwardedAsync();
        Assert.Equal("36", await server.ScalarAsync("SELECT points FROM members", "loyalty"));
        Assert.Equal("36", await server.ScalarAsync("SELECT sum(awarded) FROM sales", "sales"));

        Task AwardedAsync() => Until.TrueAsync(
            async () => await server.ScalarAsync("SELECT id FROM sales WHERE awarded = 0", "sales") == ""
                && await server.ScalarAsync("SELECT gid FROM pg_prepared_xacts") == "",
            "all points are awarded", 120_000);
    }
}
