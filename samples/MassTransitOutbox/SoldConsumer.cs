using Ccr;
using Dapper;
using MassTransit;

namespace MassTransitOutbox;

/// <summary>The message of a sale.</summary>
public sealed record Sold(long Id, string Customer, int Amount);

/// <summary>Awards the points of a sale in both databases, once, however often its message arrives.</summary>
public sealed class SoldConsumer(CcrRuntime ccr) : IConsumer<Sold>
{
    public Task Consume(ConsumeContext<Sold> context) => ccr.RunAsync(
        async cancel =>
        {
            if (!await ccr.Inbox.TryAddAsync("loyalty", $"{context.MessageId}", cancel))
            {
                return;
            }

            await (await ccr.OpenAsync("loyalty", cancel)).ExecuteAsync(
                """
                INSERT INTO members VALUES (@Customer, @Amount / 10)
                ON CONFLICT (customer) DO UPDATE SET points = members.points + excluded.points
                """,
                context.Message);
            await (await ccr.OpenAsync("sales", cancel)).ExecuteAsync(
                "UPDATE sales SET awarded = awarded + @Amount / 10 WHERE id = @Id", context.Message);
        },
        context.CancellationToken);
}
