using System.Net;
using System.Net.Sockets;
using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>Only transactions can fill a port.</summary>
[Trait("Category", "Integration")]
public sealed class PortTests(Servers servers) : IClassFixture<Servers>, IDisposable
{
    private readonly List<IDisposable> _open = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>With this database, all transactions that the socket takes run at once.</summary>
    private string Wide => servers.Setting("orders", $"Maximum Pool Size={SidecarLimits.Connections}");

    [Fact]
    public async Task Silent_connections_make_room_and_do_not_hold_up_a_stop()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync("crowded", servers.Setting("orders"));
        using ProgramTransaction oldest = await ProgramTransaction.BeginAsync(sidecar);
        using RawDriver driver = await RawDriver.OpenAsync(oldest, "orders");
        for (int count = 0; count < SidecarLimits.Connections; count++)
        {
            await ConnectAsync(new IPEndPoint(IPAddress.Loopback, sidecar.PostgreSqlPort));
            await ConnectAsync(new IPEndPoint(IPAddress.Loopback, new Uri(sidecar.HealthUrl).Port));
            await ConnectAsync(new UnixDomainSocketEndPoint(sidecar.Socket));
        }

        using ProgramTransaction newest = await ProgramTransaction.BeginAsync(sidecar);
        await newest.InsertAsync("orders", "newest");
        await driver.QueryAsync("INSERT INTO ledger VALUES ('oldest')");

        Assert.Equal("committed", (await newest.SendAsync("commit")).State);
        Assert.Equal("committed", (await oldest.SendAsync("commit")).State);
        Assert.Equal(["newest", "oldest"], await servers.IdsAsync("orders"));
        Assert.Equal("Healthy", (await _http.GetStringAsync($"{sidecar.HealthUrl}live")).Trim());
        sidecar.Process.Signal("TERM");
        Assert.Equal(0, await sidecar.Process.ExitCodeAsync(SidecarLimits.Stop * 0.75));
    }

    [Fact]
    public async Task Transactions_that_have_timed_out_make_room()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync("hung", Wide);
        ProgramTransaction[] hung = await FillAsync(sidecar, """{"timeoutMs":500}""");
        await Task.WhenAll(hung.Where(one => one.Reply.State == "open").Select(one => one.ReadAsync()));

        using ProgramTransaction next = await ProgramTransaction.BeginAsync(sidecar);

        Assert.Equal("committed", (await next.SendAsync("commit")).State);
    }

    [Fact]
    public async Task Open_transactions_fill_the_socket_and_that_shows_in_the_health()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync("full", Wide);
        await FillAsync(sidecar, "{}");

        using ProgramTransaction refused = await ProgramTransaction.BeginAsync(sidecar);

        Assert.Contains("which is the limit", refused.Reply.Error, StringComparison.Ordinal);
        Assert.StartsWith(
            "Degraded\nSidecar:Control is full", await _http.GetStringAsync($"{sidecar.HealthUrl}health"));
    }

    [Fact]
    public void A_held_connection_keeps_its_place_and_a_stop_waits_for_it()
    {
        PortConnections port = new(limit: 2);
        using PortConnections.Connection held = port.TryAdd()!, spare = port.TryAdd()!;
        PortConnections.Connection.Holding hold = held.Hold();

        using PortConnections.Connection third = port.TryAdd()!;
        using (third.Hold())
        {
            Assert.True(port.IsFull && spare.Stop.IsCancellationRequested);
            Assert.Null(port.TryAdd());
        }

        port.Drain();
        Assert.Equal((false, true), (held.Stop.IsCancellationRequested, third.Stop.IsCancellationRequested));
        hold.Dispose();
        Assert.True(held.Stop.IsCancellationRequested);
    }

    public void Dispose()
    {
        _open.ForEach(one => one.Dispose());
        _http.Dispose();
    }

    private async Task<ProgramTransaction[]> FillAsync(SidecarProcess sidecar, string first)
    {
        for (int count = 0; count < SidecarLimits.Connections; count++)
        {
            _open.Add(await ProgramTransaction.BeginAsync(sidecar, first));
        }

        return [.. _open.Cast<ProgramTransaction>()];
    }

    private Task ConnectAsync(EndPoint address)
    {
        Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        _open.Add(socket);
        return socket.ConnectAsync(address);
    }
}
