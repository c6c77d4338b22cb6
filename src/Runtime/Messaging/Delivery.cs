using System.Net.Sockets;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>Calls the program's sender, and tells a rejected message from a broker that is down.</summary>
internal sealed class Delivery(Func<IMessageSender> createSender, TimeProvider time)
{
    /// <summary>So many single messages in a row have to fail before the broker counts as down.</summary>
    private const int FailuresOfOutage = 3;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Many messages of one key need a call each, and must not keep all other keys waiting.</summary>
    private static readonly TimeSpan PageTime = TimeSpan.FromMilliseconds(250);

    private IMessageSender? _sender;
    private Task _call = Task.CompletedTask;

    /// <summary>Sends rows that are in order. Those of one key go into successive calls. It never throws.</summary>
    public async Task<Delivered> SendAsync(List<OutboxRow> rows, CancellationToken stop)
    {
        Delivered result = new();
        long start = time.GetTimestamp();
        try
        {
            foreach (List<OutboxRow> batch in BatchesOf(rows))
            {
                await SendBatchAsync(batch, result, stop).ConfigureAwait(false);
                if (result.Rejected.Count > 0 || time.GetElapsedTime(start) > PageTime)
                {
                    break; // the next page knows which keys are blocked now
                }
            }
        }
        catch (Exception e)
        {
            result.Failure = e;
        }

        return result;
    }

    /// <summary>The first batch has the first row of each key, the second one the second, and so on.</summary>
    private static List<List<OutboxRow>> BatchesOf(List<OutboxRow> rows)
    {
        List<List<OutboxRow>> batches = [];
        Dictionary<long, int> counts = [];
        foreach (OutboxRow row in rows)
        {
            int index = row.KeyHash is { } key ? (counts[key] = counts.GetValueOrDefault(key) + 1) - 1 : 0;
            if (index == batches.Count)
            {
                batches.Add([]);
            }

            batches[index].Add(row);
        }

        return batches;
    }

    private async Task SendBatchAsync(List<OutboxRow> batch, Delivered result, CancellationToken stop)
    {
        try
        {
            await CallOrRejectAsync(batch, result, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (batch.Count > 1 && MayBeOfMessage(e, stop))
        {
            await SendSinglyAsync([.. batch.Shuffle()], result, stop).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Even a connection error may be due to one message. If the sender takes others, that one counts as rejected. The
    /// order is random, so that a few such messages at the front cannot look like an outage for ever.
    /// </summary>
    private async Task SendSinglyAsync(OutboxRow[] batch, Delivered result, CancellationToken stop)
    {
        List<Rejection> failed = [];
        long start = time.GetTimestamp();
        foreach (OutboxRow row in batch.TakeWhile(_ => time.GetElapsedTime(start) < CallTimeout / 3))
        {
            try
            {
                await CallOrRejectAsync([row], result, stop).ConfigureAwait(false);
                result.Rejected.AddRange(failed);
                failed.Clear();
            }
            catch (Exception e) when (MayBeOfMessage(e, stop) && failed.Count + 1 < FailuresOfOutage
                && failed.Count + 1 < batch.Length && time.GetElapsedTime(start) < CallTimeout / 6)
            {
                failed.Add(new Rejection(row, e.Message, e));
            }
        }

        result.Rejected.AddRange(failed);
    }

    private static bool MayBeOfMessage(Exception e, CancellationToken stop) =>
        e is not TimeoutException && !stop.IsCancellationRequested;

    private static bool IsOutage(Exception? error) => error switch
    {
        null => false,
        IOException or SocketException or TimeoutException or OperationCanceledException => true,
        HttpRequestException http => (int?)http.StatusCode is null or 401 or 408 or 429 or (>= 502 and <= 504),
        _ => IsOutage(error.InnerException),
    };

    private async Task CallOrRejectAsync(List<OutboxRow> rows, Delivered result, CancellationToken stop)
    {
        try
        {
            await CallAsync(rows, result, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (rows is [var only] && _sender is not null && MayBeOfMessage(e, stop) && !IsOutage(e))
        {
            result.Rejected.Add(new Rejection(only, e.Message, e));
        }
    }

    private async Task CallAsync(List<OutboxRow> rows, Delivered result, CancellationToken stop)
    {
        if (!_call.IsCompleted)
        {
            throw new TimeoutException("The sender has not returned from a call that was cancelled.");
        }

        OutboxMessage?[] decoded = [.. rows.Select(MessageOf)];
        List<OutboxMessage> messages = [.. decoded.OfType<OutboxMessage>()];
        IReadOnlyList<RejectedMessage> rejected = [];
        using Deadline late = new(CallTimeout, time, stop);
        try
        {
            if (messages.Count > 0)
            {
                Task<IReadOnlyList<RejectedMessage>> call =
                    (_sender ??= createSender()).SendAsync(messages.AsReadOnly(), late.Token);
                _call = call;
                rejected = await call.WaitAsync(late.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException e) when (late.IsCancellationRequested)
        {
            throw new TimeoutException($"The broker did not confirm within {CallTimeout.TotalSeconds} s.", e);
        }

        // By ID, because a sender may return a copy. A message that shares it is only sent once more.
        ILookup<string, string> reasons = rejected.ToLookup(one => one.Message.Id, one => one.Reason ?? "");
        foreach ((OutboxRow row, OutboxMessage? message) in rows.Zip(decoded))
        {
            if (reasons.Contains(row.Id) || message is null)
            {
                result.Rejected.Add(new(row, reasons[row.Id].FirstOrDefault("Its headers are not a JSON object.")));
            }
            else
            {
                result.Confirmed.Add(row.Seq);
            }
        }
    }

    private static OutboxMessage? MessageOf(OutboxRow row) => MessageHeaders.Decode(row.Headers) is { } headers
        ? new OutboxMessage(row.Destination, row.Body) { Id = row.Id, Key = row.Key, Headers = headers }
        : null;
}

/// <summary>What became of the rows of one page. Those that are in neither list were not sent.</summary>
internal sealed class Delivered
{
    public HashSet<long> Confirmed { get; } = [];

    public List<Rejection> Rejected { get; } = [];

    /// <summary>Why the broker counts as down, or null.</summary>
    public Exception? Failure { get; set; }
}
