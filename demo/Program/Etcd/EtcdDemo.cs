using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Protocol.Messages;

namespace Ccr.Demo;

/// <summary>./ccr demo --cluster: a coordinator is deleted with its disk, right after it has decided.</summary>
internal static class EtcdDemo
{
    private const int Transfers = 200;
    private const string Failpoint = "after-force:log-commit@80";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3), Pause = TimeSpan.FromMilliseconds(50);

    public static async Task<int> RunAsync(Scratch scratch, DemoOptions options, CancellationToken cancellation)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(Limit);
        try
        {
            JsonObject report = OperatingSystem.IsLinux()
                ? await ShowAsync(scratch, options.Json ? Console.Error : Console.Out, limit.Token)
                : throw new DemoFailedException("This demo runs only on Linux.");
            scratch.Keep = options.Keep;
            Console.Write(options.Json ? report.ToJsonString() + "\n"
                : options.Keep ? $"The nodes' directories are kept in {scratch.Folder}.\n" : "");
            return 0;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new DemoFailedException($"It has not finished within {Limit.TotalMinutes} minutes.");
        }
    }

    private static async Task<JsonObject> ShowAsync(Scratch scratch, TextWriter say, CancellationToken cancel)
    {
        say.WriteLine(
            "Starting three etcd members, and the nodes kyoto, osaka and tokyo. No node has a list of peers.");
        using LocalEtcd etcd = new(3);
        await etcd.StartAsync(cancel);
        string[] cluster = ["--cluster", $"{etcd.Urls}/bank"];
        using NodeProcess kyoto = new("kyoto", scratch.Folder) { Arguments = cluster, FirstFailpoint = Failpoint };
        using NodeProcess osaka = new("osaka", scratch.Folder) { Arguments = cluster };
        using NodeProcess tokyo = new("tokyo", scratch.Folder) { Arguments = cluster };
        NodeProcess[] banks = [osaka, tokyo];
        Bank bank = BetweenNodes(TransferGenerator.Generate());
        DemoRun.OpenAccounts(bank, banks);
        await Task.WhenAll(banks.Append(kyoto).Select(node => node.StartAsync(cancel)));

        say.WriteLine($"kyoto coordinates {Transfers} transfers between accounts at osaka and tokyo.");
        ReceiptTransfers transfers = new(bank);
        using CancellationTokenSource machine = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        Task client = transfers.RunAsync(kyoto, machine.Token);
        await await Task.WhenAny(client, kyoto.Manager.Exited);
        long lostAt = Environment.TickCount64;
        int inDoubt = await InDoubtAsync(banks, cancel);
        await machine.CancelAsync();
        kyoto.Dispose();
        Directory.Delete(kyoto.Layout.Root, recursive: true);
        say.WriteLine($"After {transfers.Committed} transfers, kyoto is killed and its disk is deleted. "
            + $"{inDoubt} branches are in doubt, and hold locks.");

        while (await InDoubtAsync(banks, cancel) > 0)
        {
            await Task.Delay(Pause, cancel);
        }

        double seconds = (Environment.TickCount64 - lostAt) / 1000.0;
        say.WriteLine($"{seconds:0.0} s later, with a lease of 5 s, nothing is in doubt. 'ccrctl cluster' shows:\n");
        Terminal terminal = say == Console.Out ? Terminal.OfProcess : new(say, say, TextReader.Null, false);
        await CommandLine.RunAsync(["cluster", .. cluster], terminal, cancel);
        await client.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await transfers.RunAsync(tokyo, cancel);
        long total = CheckBalances(bank, banks);
        say.WriteLine($"\ntokyo has run the other transfers. {transfers.FoundCommitted} had been committed by the "
            + $"takeover.\nAll {bank.Accounts.Count} balances are right. The total is still {total}.");
        return new JsonObject
        {
            ["committed"] = transfers.Committed,
            ["inDoubtAfterLoss"] = inDoubt,
            ["recovered"] = transfers.FoundCommitted,
            ["recoverySeconds"] = seconds,
            ["totalBefore"] = bank.Total,
            ["totalAfter"] = total,
        };
    }

    /// <summary>Transfers that involve both nodes, and can commit in any order.</summary>
    private static Bank BetweenNodes(Bank all)
    {
        IReadOnlyList<string> refusals = Replay.Of(all).Refusals;
        return new Bank([.. all.Accounts.Values], [.. all.Transfers
            .Where(one => refusals[one.Number].Length == 0 && all.Accounts[one.From].Node != all.Accounts[one.To].Node)
            .Take(Transfers)]);
    }

    private static async Task<int> InDoubtAsync(NodeProcess[] nodes, CancellationToken cancel)
    {
        Actions?[] lists;
        while ((lists = await Task.WhenAll(
            nodes.Select(node => node.AskAsync(one => one.ActionsAsync(null, false, 10_000, cancel), cancel))))
            .Contains(null))
        {
            await Task.Delay(Pause, cancel);
        }

        return lists.Sum(list => list!.Items.Count(one => one.Outcome == Outcome.InDoubt));
    }

    private static long CheckBalances(Bank bank, NodeProcess[] nodes)
    {
        IReadOnlyDictionary<string, long> expected = Replay.Of(bank).Balances;
        return bank.Accounts.Values.Sum(account =>
        {
            string file =
                Path.Combine(nodes.Single(one => one.Name == account.Node).Layout.FilesDirectory, account.Path);
            long balance = long.Parse(File.ReadAllText(file), CultureInfo.InvariantCulture);
            return balance == expected[account.Name] ? balance
                : throw new DemoFailedException($"{account.Name} holds {balance}, and not {expected[account.Name]}.");
        });
    }
}
