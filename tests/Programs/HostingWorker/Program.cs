// A program without a host, to be killed. Its arguments are its configuration. For each line "ROW DATABASE..." it
// writes that row into those databases in one scope, and answers with who decided.
using System.Data.Common;
using System.Diagnostics;
using System.Transactions;
using Ccr;
using Microsoft.Extensions.Configuration;

object? decider = null;
using ActivityListener listener = new()
{
    ShouldListenTo = source => source.Name == "Ccr",
    Sample = (ref _) => ActivitySamplingResult.AllData,
    ActivityStopped = span => decider = span.GetTagItem("ccr.decider"),
};
ActivitySource.AddActivityListener(listener);

IConfigurationRoot settings = new ConfigurationBuilder().AddCommandLine(args).Build();
#if CLUSTER
if (settings["FirstRow"] is not null)
{
    await Shop.RunAsync(args);
    return;
}
#endif

await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr =>
{
    ccr.UseConfiguration(settings);
#if ONE_PHASE
    _ = settings["OnePhase"] is { } hosted ? ccr.AddOnePhasePostgreSql(hosted) : ccr;
#endif
#if MESSAGES
    _ = settings["Outbox"] is not { } outbox ? ccr
        : ccr.AddOutbox(outbox, settings["Sent"] is { } sent ? new FileSender(sent) : new StuckSender());
#endif
#if CLUSTER
    _ = settings["Etcd"] is { } etcd ? ccr.UseCluster(etcd, cluster => cluster.LeaseMs = 3_000) : ccr;
#endif
});
Console.WriteLine(ccr.NodeFolder);
#if SNAPSHOTS
if (settings["Replica"] == "read")
{
    await Reader.RunAsync(ccr, Console.ReadLine()!.Split(' ')[1..]);
}

#endif
if (settings["Replica"] is { } mode)
{
    await new Replica(ccr, settings, mode, () => decider).RunAsync();
    return;
}

while (Console.ReadLine()?.Split(' ') is [string row, .. string[] databases])
{
    using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
    {
#if MESSAGES
        if (settings["Outbox"] is not null)
        {
            await ccr.Outbox.SendAsync("rows", System.Text.Encoding.UTF8.GetBytes(row), key: "k");
        }

#endif
        foreach (string database in databases)
        {
            await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
            insert.CommandText = $"INSERT INTO t VALUES ({row})";
            await insert.ExecuteNonQueryAsync();
        }

        scope.Complete();
    }

#if MESSAGES
    await (settings["Outbox"] is null ? Task.CompletedTask : StuckSender.Called.Task);
#endif
    Console.WriteLine(decider);
}
