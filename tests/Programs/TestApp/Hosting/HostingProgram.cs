using System.Data.Common;
using System.Diagnostics;
using System.Transactions;

namespace Ccr.TestApp.Hosting;

/// <summary>
/// A program without a host, to be killed. Its arguments are its configuration. For each line "ROW DATABASE..." it
/// writes that row into those databases in one scope, and answers with who decided.
/// </summary>
internal static class HostingProgram
{
    public static async Task RunAsync(string[] args)
    {
        object? decider = null;
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Ccr",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = span => decider = span.GetTagItem("ccr.decider"),
        };
        ActivitySource.AddActivityListener(listener);

        IConfigurationRoot settings = new ConfigurationBuilder().AddCommandLine(args).Build();
        if (settings["FirstRow"] is not null)
        {
            await Shop.RunAsync(args);
            return;
        }

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup => Configure(setup, settings));
        Console.WriteLine(ccr.NodeFolder);
        if (settings["Replica"] == "read")
        {
            await Reader.RunAsync(ccr, Console.ReadLine()!.Split(' ')[1..]);
        }

        if (settings["Replica"] == "socket")
        {
            await SocketWork.RunAsync(ccr, Console.ReadLine()!.Split(' '));
            return;
        }

        if (settings["Replica"] is { } mode)
        {
            await new Replica(ccr, settings, mode, () => decider).RunAsync();
            return;
        }

        while (Console.ReadLine()?.Split(' ') is [string row, .. string[] databases])
        {
            using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
            {
                if (settings["Outbox"] is not null)
                {
                    await ccr.Outbox.SendAsync("rows", System.Text.Encoding.UTF8.GetBytes(row), key: "k");
                }

                foreach (string database in databases)
                {
                    await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
                    insert.CommandText = $"INSERT INTO t VALUES ({row})";
                    await insert.ExecuteNonQueryAsync();
                }

                scope.Complete();
            }

            if (settings["Outbox"] is not null)
            {
                await StuckSender.Called.Task;
            }

            Console.WriteLine(decider);
        }
    }

    private static void Configure(CcrBuilder setup, IConfiguration settings)
    {
        setup.UseConfiguration(settings);
        if (settings["OnePhase"] is { } hosted)
        {
            setup.AddOnePhasePostgreSql(hosted);
        }

        if (settings["Outbox"] is { } outbox)
        {
            setup.AddOutbox(outbox, new StuckSender());
        }

        if (settings["Etcd"] is { } etcd)
        {
            setup.UseCluster(etcd, cluster => cluster.LeaseMs = 3_000);
        }
    }
}
