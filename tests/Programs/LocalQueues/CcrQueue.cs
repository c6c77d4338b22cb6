namespace Ccr.LocalQueues;

/// <summary>Ccr's local handler. Its write takes effect once.</summary>
internal static class CcrQueue
{
    public static async Task<Func<int, Task>> StartAsync(string database)
    {
        CcrRuntime shop = await CcrRuntime.StartAsync(builder => builder
            .UseName("shop").AddPostgreSql("orders", database).AddOutbox("orders")
            .AddHandler("sold", async (ccr, message, cancel) =>
            {
                int id = BitConverter.ToInt32(message.Body.Span);
                Load.Started(id);
                await Load.InsertAsync(await ccr.OpenAsync("orders", cancel), id);
                ccr.AfterCommit(() => Load.Handled(id));
            }));
        return id => shop.RunAsync(async cancel =>
        {
            await Load.InsertAsync(await shop.OpenAsync("orders", cancel), id);
            shop.AfterCommit(() => Load.Committed(id));
            await shop.Outbox.SendAsync("sold", BitConverter.GetBytes(id), key: null, cancel);
        });
    }
}
