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
if (settings["FirstRow"] is not null)
{
    await Shop.RunAsync(args);
    return;
}

await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr =>
{
    ccr.UseConfiguration(settings);
    _ = settings["OnePhase"] is { } hosted ? ccr.AddOnePhasePostgreSql(hosted) : ccr;
    _ = settings["Outbox"] is { } outbox ? ccr.AddOutbox(outbox, new StuckSender()) : ccr;
    _ = settings["Etcd"] is { } etcd ? ccr.UseCluster(etcd, cluster => cluster.LeaseMs = 3_000) : ccr;
});
Console.WriteLine(ccr.NodeFolder);
if (settings["Replica"] == "read")
{
    await Reader.RunAsync(ccr, Console.ReadLine()!.Split(' ')[1..]);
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

    await (settings["Outbox"] is null ? Task.CompletedTask : StuckSender.Called.Task);
    Console.WriteLine(decider);
}
