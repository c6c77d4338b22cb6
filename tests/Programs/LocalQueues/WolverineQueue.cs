using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Wolverine;
using Wolverine.Postgresql;
using Wolverine.RDBMS;
using Wolverine.Runtime;

namespace Ccr.LocalQueues;

public sealed record Sold(int Id);

/// <summary>Wolverine's durable local queue. Its handler commits on its own, so a crash can repeat the write.</summary>
public static class WolverineQueue
{
    private static NpgsqlDataSource s_source = null!;

    public static async Task<Func<int, Task>> StartAsync(string database)
    {
        s_source = NpgsqlDataSource.Create(database);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseWolverine(options =>
        {
            options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(WolverineQueue));
            options.PersistMessagesWithPostgresql(s_source, "wolverine");
            options.Policies.UseDurableLocalQueues();
        });
        IHost host = builder.Build();
        await host.StartAsync();
        IWolverineRuntime runtime = host.Services.GetRequiredService<IWolverineRuntime>();
        return async id =>
        {
            MessageContext context = new(runtime);
            await using (NpgsqlConnection connection = await s_source.OpenConnectionAsync())
            {
                await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
                await context.EnlistInOutboxAsync(
                    new DatabaseEnvelopeTransaction((IMessageDatabase)runtime.Storage, transaction));
                await Load.InsertAsync(connection, id);
                await context.PublishAsync(new Sold(id));
                await transaction.CommitAsync();
            }

            Load.Committed(id);
            await context.FlushOutgoingMessagesAsync();
        };
    }

    public static async Task HandleAsync(Sold message)
    {
        Load.Started(message.Id);
        await using NpgsqlConnection connection = await s_source.OpenConnectionAsync();
        await Load.InsertAsync(connection, message.Id);
        Load.Handled(message.Id);
    }
}
