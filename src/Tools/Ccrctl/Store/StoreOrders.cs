using System.Diagnostics;
using System.Security.Cryptography;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>Sends a request to the replica that has a slot, through the slot's row. The replica executes it.</summary>
internal sealed class StoreOrders(ReadOnlyDatabase store, SlotRow slot)
{
    /// <summary>An idle replica may need its next scan to see a prepared branch.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(45), Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>It allows for clocks that differ.</summary>
    private static readonly TimeSpan Validity = TimeSpan.FromMinutes(5);

    /// <summary>Returns the manager's sentence.</summary>
    public async Task<string> SendAsync(Func<long, SessionMessage> request, CancellationToken cancel)
    {
        StoredOrder order = new(
            slot.Epoch, (DateTimeOffset.UtcNow + Validity).ToUnixTimeSeconds(),
            request(RandomNumberGenerator.GetInt32(1, int.MaxValue)));
        string pair = SlotRow.TextOf([new(StoredOrder.RequestName, Convert.ToBase64String(order.ToBytes()))]) + " ";
        bool isSent = false;
        try
        {
            for (long since = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(since) < Patience;)
            {
                SlotRow now = await StoreReader.RowAsync(store, slot.Node, cancel);
                if (Find(now, StoredOrder.ResponseName) is { } response && response.Reference == order.Reference)
                {
                    return response.Message is Accomplished done ? done.Text : throw new CommandFailedException(
                        ExitCodes.Refused, (response.Message as RequestRefused)?.Refusal.Text ?? "It was rejected.");
                }

                if (now.Mark != slot.Mark || now.Status != SlotRow.Taken)
                {
                    throw new CommandFailedException(
                        ExitCodes.Unreachable, $"The replica of {slot.Node} has stopped. Start one, and try again.");
                }

                // The replica's own writes can remove the request. Of two with one name, the first counts.
                if (Find(now, StoredOrder.RequestName) is null)
                {
                    await UpdateAsync($"CONCAT('{pair}', state)", cancel);
                    isSent = true;
                }

                await Task.Delay(Poll, cancel);
            }

            throw new CommandFailedException(
                ExitCodes.Unreachable,
                $"The replica of {slot.Node} has not responded. It may be down. It looks for requests only "
                + "while a transaction or a prepared branch waits.");
        }
        catch (Exception e) when (isSent
            && e is OperationCanceledException or CommandFailedException { ExitCode: ExitCodes.Unreachable })
        {
            // If this fails too, the request expires.
            await UpdateAsync($"REPLACE(state, '{pair}', '')", CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new CommandFailedException(
                ExitCodes.Unknown, $"{e.Message} It is unknown whether the command was executed: check with show.", e);
        }
    }

    private StoredOrder? Find(SlotRow row, string name) =>
        row.State.GetValueOrDefault(name) is { } text && System.Buffers.Text.Base64.IsValid(text)
        && StoredOrder.Read(Convert.FromBase64String(text)) is { } found && found.Epoch == slot.Epoch
            ? found
            : null;

    /// <summary>The name of a usable slot and a percent-encoded value need no quoting.</summary>
    private Task UpdateAsync(string state, CancellationToken cancel) => store.WriteAsync(
        connection => Sql.ExecuteAsync(
            connection,
            $"UPDATE {store.Kind.Store!.Slots} SET state = {state} WHERE node = '{slot.Node}' AND mark = {slot.Mark}",
            cancel),
        cancel);
}
