using System.Threading.Channels;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>The messages that this process has committed, until its relay takes them.</summary>
internal sealed class CommittedMessages
{
    private const int TransactionsMax = 10_000;

    private readonly List<OutboxRow> _returned = [];
    private readonly Channel<WrittenMessages?> _waiting = Channel.CreateBounded<WrittenMessages?>(
        new BoundedChannelOptions(TransactionsMax) { FullMode = BoundedChannelFullMode.DropWrite });

    public bool IsEmpty => _waiting.Reader.Count == 0 && _returned.Count == 0;

    /// <summary>Adds a transaction's messages, from any thread. Null only wakes the waiting relay.</summary>
    public void Add(WrittenMessages? messages) => _waiting.Writer.TryWrite(messages);

    /// <summary>
    /// Takes back rows that could not be sent from memory in time, and must be read from the database.
    /// </summary>
    public void Return(IEnumerable<OutboxRow> rows) => _returned.AddRange(rows);

    public Task WaitAsync(CancellationToken cancel) => _waiting.Reader.WaitToReadAsync(cancel).AsTask();

    /// <summary>Fills a batch with messages that need no read, and returns a pass over the others.</summary>
    public OutboxPass? Take(List<OutboxRow>? kept)
    {
        HashSet<string> actions = [.. _returned.Select(row => row.Action)];
        long first = _returned.Select(row => row.Seq).Append(long.MaxValue).Min();
        long last = _returned.Select(row => row.Seq).Append(0).Max();
        _returned.Clear();
        while (actions.Count < TransactionsMax && _waiting.Reader.TryRead(out WrittenMessages? one))
        {
            if (one?.Kept is { } rows && kept?.Count + rows.Count <= OutboxTable.PageRows)
            {
                kept!.AddRange(rows);
            }
            else if (one is not null)
            {
                actions.Add(one.Action);
                (first, last) = (Math.Min(first, one.First!.Value), Math.Max(last, one.Last));
            }
        }

        return actions.Count == 0 ? null : new OutboxPass(first - 1, last, actions);
    }
}
