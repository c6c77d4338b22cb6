using Ccr.Artemis.Groups.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>Go servers survive two kills and a failover under load. The machines' network leads nowhere else.</summary>
public sealed partial class RuntimeFailoverTests
{
    [Fact]
    [Needs("etcd")]
    public Task Go_etcd() => SurvivesAsync(
        """
        while true; do
          etcd --data-dir data --listen-client-urls http://127.0.0.1:8080 --advertise-client-urls http://127.0.0.1:8080
        done
        """, "etcd", rereadsData: true);

    [Fact]
    [Needs("prometheus")]
    public Task Go_Prometheus() => SurvivesAsync(
        """
        echo 'scrape_configs: [{job_name: own, scrape_interval: 1s, static_configs: [targets: ["127.0.0.1:8080"]]}]' >c
        while true; do
          prometheus --config.file=c --storage.tsdb.path=data --web.listen-address=127.0.0.1:8080 \
            --web.enable-remote-write-receiver --log.level=warn
        done
        """, "prometheus", rereadsData: true);

    /// <summary>Its ledger is its access log.</summary>
    [Fact]
    [Needs("caddy")]
    public Task Go_Caddy() => SurvivesAsync(
        """
        echo '{
          auto_https off
        }
        :8080 {
          bind 127.0.0.1
          log {
            output file access.log
          }
          header Number {http.request.uuid}
          @order method POST
          respond @order {http.request.uuid}
          file_server
        }' >Caddyfile
        HOME=$PWD exec caddy run
        """, "caddy");

    [Theory]
    [InlineData(GoPrograms.Current)]
    public async Task Go_static(string compiler)
    {
        // A file that is created after the boot may not show through the machines' overlays.
        string built = await GoPrograms.OrdersAsync(compiler);
        await site.TestAsync(() => site.OnPairAsync(async one =>
        {
            await one.RunAsync("rm -f /opt/shop/orders");
            File.Copy(built, $"/proc/{one.Init}/root/opt/shop/orders");
        }));
        await SurvivesAsync("exec /opt/shop/orders", null);
    }

    [Theory]
    [InlineData(GoPrograms.Debian)]
    public Task Go_static_from_Debian(string compiler) =>
        Go_static(compiler);

    /// <param name="script">Starts the server.</param>
    /// <param name="server">Its name; null if it has the shop's interface.</param>
    /// <param name="rereadsData">The script starts it again, so the ledger is checked against its files.</param>
    private Task SurvivesAsync(string script, string? server, bool rereadsData = false) => site.TestAsync(async () =>
    {
        site.Client = server is null ? null : [AppContext.BaseDirectory + "programs/go_clients.py", server];
        await site.OnPairAsync(one => one.RunAsync($"cat >/opt/shop/go.sh <<'END'\n{script}\nEND"));
        await site.StartUnitsAsync("sh /opt/shop/go.sh");
        await site.ServesAsync();
        for (int kill = 0; kill < 2; kill++)
        {
            await site.Tokyo.RunAsync("read -r pid _ <$group/member; kill -9 $pid");
            await site.ServesAsync();
        }

        await Site.ProtectedAsync(site.Tokyo);
        await site.LoseAsync(site.Tokyo);
        await site.ServesAsync();
        if (rereadsData)
        {
            // A kill from outside would take the group back instead.
            await site.Osaka.RunAsync(
                "cd /; runuser -u ccr -- ccrctl artemis join shop --dir /var/lib/ccr-artemis -- "
                + $"sh -c 'kill -9 $(pgrep -x {server})'");
        }

        await site.CheckLedgerAsync();
    });
}
