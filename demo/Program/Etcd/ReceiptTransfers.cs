using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files;

namespace Ccr.Demo;

/// <summary>
/// Runs the transfers that have not been confirmed yet. Each writes a receipt in its transaction. So another client can
/// repeat the transfers of one that was lost with its machine.
/// </summary>
internal sealed class ReceiptTransfers(Bank bank)
{
    private const int AtATime = 8;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<int, bool> _done = [];

    public int Committed => _done.Count;

    /// <summary>The transfers that had committed although their client was never told.</summary>
    public int FoundCommitted => _done.Count(one => one.Value);

    public async Task RunAsync(NodeProcess at, CancellationToken cancellation)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(
            at.Layout.ManagerSocket, new CcrClientOptions { Program = "demo" }, cancellation);
        await using CcrFiles files = new();
        await Parallel.ForEachAsync(
            bank.Transfers.Where(one => !_done.ContainsKey(one.Number)),
            new ParallelOptions { MaxDegreeOfParallelism = AtATime, CancellationToken = cancellation },
            async (transfer, cancel) =>
            {
                while (!await TryAsync(client, files, transfer, cancel))
                {
                    await Task.Delay(Pause, cancel);
                }
            });
    }

    private async Task<bool> TryAsync(CcrClient client, CcrFiles files, Transfer transfer, CancellationToken cancel)
    {
        string[] servers = [AccountFile.ServerOf(transfer.From), AccountFile.ServerOf(transfer.To)];
        string receipt = $"receipt-{transfer.Number}";
        try
        {
            await using AtomicAction action = await client.TransOpenAsync(servers, null, cancel);
            if (await files.ReadTextAsync(action, servers[0], receipt, forUpdate: true, cancel) is not null)
            {
                return _done.TryAdd(transfer.Number, true);
            }

            foreach (string name in new[] { transfer.From, transfer.To }.Order(StringComparer.Ordinal))
            {
                AccountFile account = new(files, action, name);
                long change = name == transfer.From ? -transfer.Amount : transfer.Amount;
                await account.WriteAsync(await account.ReadForUpdateAsync(cancel) + change, cancel);
            }

            await files.ReplaceTextAsync(action, servers[0], receipt, $"{action.Id}\n", cancel);
            return (await action.TransCloseAsync(cancellation: cancel)).IsCommitted
                && _done.TryAdd(transfer.Number, false);
        }
        catch (CcrException e) when (e is not CcrRefusedException { Refusal.Code: RefusalCode.Resource })
        {
            return false;
        }
    }
}
