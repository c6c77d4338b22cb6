using System.Net.Sockets;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>The result of one call of the sender, including the single-message calls that traced its error.</summary>
internal sealed class CallResult(OutboxRow[] rows)
{
    public OutboxRow[] Rows => rows;

    public HashSet<long> Confirmed { get; } = [];

    public List<Rejection> Rejected { get; } = [];

    /// <summary>An error that could not be traced to a message, or null.</summary>
    public Exception? Failure { get; set; }

    public TimeSpan Took { get; set; }

    /// <summary>True if the call failed, and its rows were then sent one by one.</summary>
    public bool WasTraced { get; set; }

    /// <summary>True if the call failed so slowly that it must not be repeated with many messages.</summary>
    public bool HasHung { get; set; }

    public OutboxRow[] UnresolvedRows =>
        [.. rows.Except(Rejected.Select(one => one.Row)).Where(row => !Confirmed.Contains(row.Seq))];
}

/// <summary>Calls the program's sender, and distinguishes a rejected message from a destination that is down.</summary>
internal sealed class SenderCalls(Func<IMessageSender> createSender, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30), ShortTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A destination counts as down after this many single messages have failed in a row.</summary>
    private const int FailuresOfOutage = 3;

    private IMessageSender? _sender;
    private Task _last = Task.CompletedTask;

    /// <summary>True if the sender accepts concurrent calls. Valid after <see cref="PrepareAsync"/>.</summary>
    public bool AreConcurrent { get; private set; }

    /// <summary>Returns when the sender can take a call.</summary>
    public async ValueTask PrepareAsync(CancellationToken stop)
    {
        AreConcurrent = (_sender ??= createSender()).AcceptsConcurrentCalls;
        if (!AreConcurrent && !_last.IsCompleted)
        {
            await _last.WaitAsync(ShortTimeout / 2, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!_last.IsCompleted)
            {
                throw new TimeoutException("The sender has not returned from a call that was cancelled.");
            }
        }
    }

    /// <summary>
    /// Sends the rows, and never throws. If the rows have one destination, an error is traced to the messages that
    /// cause it.
    /// </summary>
    public async Task<CallResult> SendAsync(OutboxRow[] rows, TimeSpan timeout, CancellationToken stop)
    {
        (CallResult result, long start) = (new(rows), time.GetTimestamp());
        try
        {
            try
            {
                await CallOrRejectAsync(rows, result, timeout, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (rows.Length > 1 && MayBeCausedByMessage(e, stop) && !HasHung(e, start)
                && MessageHeaders.HaveOneRoute(rows))
            {
                (result.WasTraced, start) = (true, time.GetTimestamp());
                await SendSinglyAsync(result, stop).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            (result.Failure, result.HasHung) = (e, HasHung(e, start));
        }

        result.Took = time.GetElapsedTime(start);
        return result;
    }

    private static bool MayBeCausedByMessage(Exception e, CancellationToken stop) =>
        e is not TimeoutException && !stop.IsCancellationRequested;

    /// <summary>True for the errors of a server that is down or overloaded.</summary>
    internal static bool IsOutage(Exception? error) => error switch
    {
        null => false,
        IOException or SocketException or TimeoutException or OperationCanceledException => true,
        HttpRequestException http => (int?)http.StatusCode is null or 401 or 408 or 429 or (>= 502 and <= 504),
        _ => IsOutage(error.InnerException),
    };

    /// <summary>
    /// Finds the messages that a rejection refers to. A sender may return a copy of a message, and two messages may
    /// have the same ID.
    /// </summary>
    private static IEnumerable<OutboxMessage> Originals(OutboxMessage named, ILookup<string, OutboxMessage> byId)
    {
        OutboxMessage[] all = [.. byId[named.Id]];
        return Array.FindAll(all, one => ReferenceEquals(one, named)) is [_, ..] same ? same
            : Array.FindAll(all, one => (one.Destination, one.Exchange, one.Key)
                == (named.Destination, named.Exchange, named.Key)) is [_, ..] alike ? alike
            : all;
    }

    private bool HasHung(Exception error, long start) =>
        error is TimeoutException || (IsOutage(error) && time.GetElapsedTime(start) >= ShortTimeout);

    /// <summary>
    /// Sends the rows one by one, because even a connection error may be due to one message. If the sender accepts
    /// other messages, the failing message counts as rejected. The order is random, so that a few such messages at the
    /// front cannot look like an outage forever.
    /// </summary>
    private async Task SendSinglyAsync(CallResult result, CancellationToken stop)
    {
        List<Rejection> failed = [];
        long start = time.GetTimestamp();
        foreach (OutboxRow row in result.Rows.Shuffle().TakeWhile(_ => time.GetElapsedTime(start) < Timeout / 3))
        {
            try
            {
                await CallOrRejectAsync([row], result, Timeout, stop).ConfigureAwait(false);
                result.Rejected.AddRange(failed);
                failed.Clear();
            }
            catch (Exception e) when (MayBeCausedByMessage(e, stop) && failed.Count + 1 < FailuresOfOutage
                && failed.Count + 1 < result.Rows.Length && time.GetElapsedTime(start) < Timeout / 6)
            {
                failed.Add(new Rejection(row, e.Message, e));
            }
        }

        result.Rejected.AddRange(failed);
    }

    private async Task CallOrRejectAsync(OutboxRow[] rows, CallResult result, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            await CallAsync(rows, result, timeout, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (rows is [var only] && MayBeCausedByMessage(e, stop) && !IsOutage(e))
        {
            result.Rejected.Add(new Rejection(only, e.Message, e));
        }
    }

    private async Task CallAsync(OutboxRow[] rows, CallResult result, TimeSpan timeout, CancellationToken stop)
    {
        OutboxMessage?[] decoded = [.. rows.Select(MessageHeaders.Decode)];
        List<OutboxMessage> messages = [.. decoded.OfType<OutboxMessage>()];
        IReadOnlyList<RejectedMessage> rejected = [];
        using Deadline deadline = new(timeout, time, stop);
        try
        {
            if (messages.Count > 0)
            {
                Task<IReadOnlyList<RejectedMessage>> call = _sender!.SendAsync(messages.AsReadOnly(), deadline.Token);
                _last = call;
                rejected = await call.WaitAsync(deadline.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException e) when (deadline.IsCancellationRequested)
        {
            throw new TimeoutException($"The broker did not confirm within {timeout.TotalSeconds} s.", e);
        }

        Dictionary<OutboxMessage, RejectedMessage> rejections = new(ReferenceEqualityComparer.Instance);
        ILookup<string, OutboxMessage>? byId = null;
        foreach (RejectedMessage one in rejected)
        {
            foreach (OutboxMessage original in Originals(one.Message, byId ??= messages.ToLookup(each => each.Id)))
            {
                rejections[original] = one;
            }
        }

        foreach ((OutboxRow row, OutboxMessage? message) in rows.Zip(decoded))
        {
            if (message is null)
            {
                result.Rejected.Add(new(row, "Its headers are not a JSON object."));
            }
            else if (rejections.TryGetValue(message, out RejectedMessage? rejection))
            {
                result.Rejected.Add(new(row, rejection.Reason ?? "") { IsTemporary = rejection.TryLater });
            }
            else
            {
                result.Confirmed.Add(row.Seq);
            }
        }
    }
}
