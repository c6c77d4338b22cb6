using Ccr.Engines.Tests.StandIn;
using Microsoft.Data.SqlClient;

namespace Ccr.Engines.Tests;

/// <summary>RunAsync retries what SQL Server's own driver calls transient.</summary>
public sealed class TransientErrorTests : SqlServerTestBase
{
    private const int LockTimeout = 1222;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_drivers_transient_errors_and_a_lost_connection_are_retried()
    {
        await StartAsync();
        foreach (int number in SqlConfigurableRetryFactory.BaselineTransientErrors.Except([LockTimeout]).Append(0))
        {
            int attempts = 0;
            Once("INSERT INTO sales", _ =>
            {
                Server.Disconnect();
                throw new ServerException(number, "Injected.");
            });
            if (number != 0)
            {
                FailOnce("INSERT INTO sales", number);
            }

            await Runtime.RunAsync(_ => SellAsync(++attempts + (10 * number), "orders"));

            Assert.Equal((number, 2), (number, attempts));
        }
    }
}
