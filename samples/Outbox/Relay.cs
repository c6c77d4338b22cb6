using System.Data.Common;
using Ccr;
using Ccr.Client;
using Ccr.Resources.Xa;
using Dapper;

namespace Outbox;

/// <summary>A message in the outbox.</summary>
internal sealed record Award(string Customer, int Points);

/// <summary>Takes messages out of the outbox and applies them to the other database, each exactly once.</summary>
internal sealed partial class Relay(CcrRuntime ccr, ILogger<Relay> logger) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                if (await DeliverAsync(stoppingToken))
                {
                    continue;
                }
            }
            catch (Exception e) when (!stoppingToken.IsCancellationRequested)
            {
                // Trying again is safe even after an unknown outcome: a message that was applied is gone.
                LogFailure(e);
            }

            await Task.Delay(TimeSpan.FromSeconds(1), stoppingToken);
        }
    }

    /// <summary>Delivers a batch; false if the outbox is empty.</summary>
    private async Task<bool> DeliverAsync(CancellationToken cancellation)
    {
        await using AtomicAction action = await ccr.BeginAsync(cancellation); // rolled back unless it is committed

        DbConnection sales = await action.OpenAsync(ccr.Database("sales"), cancellation: cancellation);
        IEnumerable<Award> awards = await sales.QueryAsync<Award>("""
            DELETE FROM outbox WHERE id IN (SELECT id FROM outbox ORDER BY id LIMIT 100 FOR UPDATE SKIP LOCKED)
            RETURNING customer, points
            """);
        if (!awards.Any())
        {
            return false;
        }

        DbConnection loyalty = await action.OpenAsync(ccr.Database("loyalty"), cancellation: cancellation);
        await loyalty.ExecuteAsync(
            """
            INSERT INTO members VALUES (@Customer, @Points)
            ON CONFLICT (customer) DO UPDATE SET points = members.points + excluded.points
            """,
            awards.OrderBy(award => award.Customer, StringComparer.Ordinal)); // so that two relays cannot deadlock

        await action.CommitAsync(cancellation);
        return true;
    }

    [LoggerMessage(LogLevel.Warning, "Delivery failed, and will be tried again.")]
    private partial void LogFailure(Exception exception);
}
