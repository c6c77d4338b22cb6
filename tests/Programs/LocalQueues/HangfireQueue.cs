using Hangfire;
using Hangfire.PostgreSql;
using Npgsql;

namespace Ccr.LocalQueues;

/// <summary>
/// Hangfire, with long polling so that it starts a job at once. The job is added after the sale's commit, because a
/// second connection in the scope would need a distributed transaction.
/// </summary>
public static class HangfireQueue
{
    private static NpgsqlDataSource s_source = null!;

    public static Func<int, Task> Start(string database)
    {
        ThreadPool.SetMinThreads(128, 128); // each sender blocks a thread in Enqueue
        s_source = NpgsqlDataSource.Create(database);
        GlobalConfiguration.Configuration.UsePostgreSqlStorage(
            storage => storage.UseNpgsqlConnection(database), new() { EnableLongPolling = true });
        BackgroundJobServer server = new();
        return async id =>
        {
            await using (NpgsqlConnection connection = await s_source.OpenConnectionAsync())
            {
                await Load.InsertAsync(connection, id);
            }

            Load.Committed(id);
            BackgroundJob.Enqueue(() => HandleAsync(id));
            GC.KeepAlive(server);
        };
    }

    public static async Task HandleAsync(int id)
    {
        Load.Started(id);
        await using NpgsqlConnection connection = await s_source.OpenConnectionAsync();
        await Load.InsertAsync(connection, id);
        Load.Handled(id);
    }
}
