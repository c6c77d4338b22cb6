using Ccr.Client;
using Ccr.LocationServer.Tests.Support;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.LocationServer.Tests;

/// <summary>A Server that has stopped is away for ten minutes, which is a transient error.</summary>
public sealed class AwayTests
{
    private const string Name = "accounts of\nthe shop";
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_stopped_Server_is_away_for_ten_minutes_at_its_node_and_at_peers(bool withdraws)
    {
        await using TestNode osaka = await TestNode.StartAsync("osaka", time: _time);
        await using TestNode tokyo = await TestNode.StartAsync("tokyo", options =>
            (options.Peers["osaka"], options.LookUpMs) = (osaka.Address, 60_000));
        await RegisterAsync(osaka, withdraws);
        _time.Advance(TimeSpan.FromMinutes(withdraws ? 10 : 11) - Moment);

        Assert.Equal(RefusalCode.ServerLost, (await RefusalAsync(osaka)).Code);
        Refusal atPeer = await RefusalAsync(tokyo);
        Assert.True(CcrRetry.IsPassing(atPeer));
        Assert.Contains("of osaka is away", atPeer.Text, StringComparison.Ordinal);
        Assert.Equal(RefusalCode.NoSuchServer, (await RefusalAsync(tokyo, "misspelled")).Code);

        _time.Advance(Moment);
        Assert.Equal(RefusalCode.NoSuchServer, (await RefusalAsync(osaka)).Code);
        Assert.Equal(RefusalCode.NoSuchServer, (await RefusalAsync(tokyo)).Code);
    }

    [Fact]
    public async Task The_rest_of_the_ten_minutes_survives_a_restart_of_the_node()
    {
        await using TestNode osaka = await TestNode.StartAsync("osaka", time: _time);
        await RegisterAsync(osaka, withdraws: true);
        _time.Advance(TimeSpan.FromMinutes(4));
        await osaka.StopAsync();
        _time.Advance(TimeSpan.FromHours(1));
        await osaka.StartAsync(_time);

        _time.Advance(TimeSpan.FromMinutes(6) - Moment);
        Assert.Equal(RefusalCode.ServerLost, (await RefusalAsync(osaka)).Code);
        _time.Advance(Moment);
        Assert.Equal(RefusalCode.NoSuchServer, (await RefusalAsync(osaka)).Code);

        await osaka.StopAsync();
        await osaka.StartAsync(_time);
        Assert.Equal(RefusalCode.NoSuchServer, (await RefusalAsync(osaka)).Code);
    }

    [Fact]
    public async Task A_name_is_stored_while_its_Server_runs_so_that_it_survives_a_kill()
    {
        await using TestNode killed = await TestNode.StartAsync("osaka", time: _time);
        await RegisterAsync(killed, withdraws: false);
        await Until.TrueAsync(() => File.Exists(FileIn(killed.Options.Data)), "the name is stored", 5_000);

        await using TestNode next = await TestNode.StartAsync(
            "osaka", options => File.Copy(FileIn(killed.Options.Data), FileIn(options.Data)));

        Assert.Equal(RefusalCode.ServerLost, (await RefusalAsync(next)).Code);
    }

    [Theory]
    [InlineData("ccr-location-servers 1\n600000 a%20b\n", RefusalCode.ServerLost)]
    [InlineData("ccr-location-servers 2\n600000 a%20b\n", RefusalCode.NoSuchServer)]
    [InlineData("ccr-location-servers 1\nsoon a%20b\n", RefusalCode.NoSuchServer)]
    [InlineData("", RefusalCode.NoSuchServer)]
    public async Task Version_1_of_the_file_is_read_and_anything_else_is_ignored(string content, RefusalCode code)
    {
        await using TestNode osaka =
            await TestNode.StartAsync("osaka", options => File.WriteAllText(FileIn(options.Data), content));

        Assert.Equal(code, (await RefusalAsync(osaka, "a b")).Code);
    }

    [Fact]
    public async Task A_registration_that_is_rejected_again_and_again_is_logged_once()
    {
        await using TestNode osaka = await TestNode.StartAsync("osaka");
        await osaka.StopAsync();
        FakeLogger log = new();
        await using LocationService service = await LocationService.StartAsync(osaka.Options, _time, log);
        await using LocationClient server = await osaka.ConnectAsync();
        await server.RegisterAsync(LocationClient.At("osaka", Name, 2));

        for (int attempt = 0; attempt < 20; attempt++)
        {
            Assert.IsType<LocationRefused>(await server.RegisterAsync(LocationClient.At("osaka", Name, 1)));
        }

        Assert.Single(log.Collector.GetSnapshot(), record => record.Id.Id == 1306);
    }

    private static string FileIn(string data) => Path.Combine(data, "location.servers");

    private static async Task RegisterAsync(TestNode node, bool withdraws)
    {
        await using LocationClient server = await node.ConnectAsync();
        await server.RegisterAsync(LocationClient.At("osaka", Name, 3), leaseMs: 60_000);
        if (withdraws)
        {
            server.Send(new Withdraw(100, Name, 3));
            Assert.Empty(await server.ListAsync());
        }
    }

    private static async Task<Refusal> RefusalAsync(TestNode at, string server = Name)
    {
        await using LocationClient client = await at.ConnectAsync();
        return Assert.IsType<LocationRefused>(await client.LookUpAsync(server, fresh: true)).Refusal;
    }
}
