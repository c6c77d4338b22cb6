namespace Ccr.TestApp.CommitWays;

/// <summary>
/// One way to write a transaction, with the default settings of .NET, the drivers and Ccr. The arguments are the way,
/// the connection strings of orders and stock, and the address of the service or "mariadb".
/// </summary>
internal static class CommitWaysProgram
{
    public static async Task RunAsync(string[] args)
    {
        (string way, string orders, string stock) = (args[0], args[1], args[2]);
        if (way.Contains("blocking", StringComparison.Ordinal))
        {
            ThreadPool.SetMinThreads(workerThreads: 100, completionPortThreads: 1); // each client keeps a thread
        }

        if (way.EndsWith("call", StringComparison.Ordinal) || way.EndsWith("service", StringComparison.Ordinal))
        {
            await Services.RunAsync(way, orders, stock, new Uri(args[3]));
        }
        else if (way == "web")
        {
            await WebShop.RunAsync(orders, stock, new Uri(args[3]), address: args[4]);
        }
        else if (way.StartsWith("ccr", StringComparison.Ordinal))
        {
            string name = $"{way}{Environment.ProcessId}";
            await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
            {
                setup.UseName(name);
                if (args is [.., "mariadb"])
                {
                    setup.AddMariaDb("orders", orders).AddMariaDb("stock", stock);
                }
                else
                {
                    setup.AddPostgreSql("orders", orders).AddPostgreSql("stock", stock);
                }
            });
            WithCcr ways = new(ccr);
            if (way == "ccr-assisted")
            {
                await using ByHand plain = new(orders, stock);
                await Turns.ServeAsync(way, _ => row => ways.AssistedAsync(plain, row));
            }
            else
            {
                await Turns.ServeAsync(way, ways.Named);
            }
        }
        else
        {
            await using ByHand byHand = new(orders, stock);
            await Turns.ServeAsync(way, byHand.Named);
        }
    }
}
