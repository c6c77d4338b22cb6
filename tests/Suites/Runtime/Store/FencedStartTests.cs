using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A replica that starts slowly can be taken over before its start has ended.</summary>
[Trait("Category", "Long")]
public sealed class FencedStartTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    public async Task A_takeover_after_any_write_of_the_start_only_costs_the_slot()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await (await StartReplicaAsync(SettingsOf(orders, stock))).StopAsync();
        await orders.AskAsync("""
            CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN NEW.mark = 2; NEW.epoch = 2; NEW.status = ''unfinished''; RETURN NEW; END'
            """);

        for (int write = 1; write <= 8; write++)
        {
            await orders.AskAsync("TRUNCATE ccr.slots, ccr.log; CREATE OR REPLACE TRIGGER take BEFORE UPDATE "
                + $"ON ccr.slots FOR EACH ROW WHEN (NEW.epoch = 1 AND NEW.position = {write}) EXECUTE FUNCTION take()");

            IHost host = await StartReplicaAsync(SettingsOf(orders, stock));

            await orders.AskAsync("DROP TRIGGER take ON ccr.slots");
            await BecomesAsync(host, HealthStatus.Healthy);
            await host.StopAsync();
        }
    }
}
