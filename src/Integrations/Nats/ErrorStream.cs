using System.Buffers;
using System.Text;
using Microsoft.Extensions.Primitives;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.Nats;

/// <summary>
/// The work queue that keeps a consumer's parked messages, and its requeued ones until they are handled. A message that
/// went back to its own stream would reach all consumers again, or be dropped as a duplicate.
/// </summary>
/// <remarks>
/// A subject is "ccr-error-1.STREAM.CONSUMER.STATE.PLACE.SUBJECT", where 1 is the format's version. Subjects do not
/// count against max_payload, so even the largest message fits.
/// </remarks>
internal sealed class ErrorStream(NatsLink link, NatsConsumerOptions options)
{
    private const string Parked = "parked", Requeued = "requeued", ErrorHeader = "ccr-error";

    /// <summary>The server acts on the headers with its prefix, so a copy has another one of the same length.</summary>
    private const string ServerPrefix = "Nats-", CopyPrefix = "Ccr1-";

    private const int ErrorBytesMax = 2_000, HeadersBytesMax = ushort.MaxValue;

    private readonly string _root = $"ccr-error-1.{options.Queue}";

    /// <summary>Creates the stream if it is missing, and returns the consumer of the requeued messages.</summary>
    public async Task<INatsJSConsumer> OpenAsync(CancellationToken cancel)
    {
        INatsJSStream stream =
            await FindAsync(cancel).ConfigureAwait(false) ?? await CreateAsync(cancel).ConfigureAwait(false);
        try
        {
            return await stream.GetConsumerAsync(Requeued, cancel).ConfigureAwait(false);
        }
        catch (NatsJSApiException e) when (e.Error.ErrCode == ApiErrors.ConsumerNotFound)
        {
            ConsumerConfig config = new(Requeued) { FilterSubject = $"{_root}.{Requeued}.>", MaxAckPending = 1 };
            return await stream.CreateOrUpdateConsumerAsync(config, cancel).ConfigureAwait(false);
        }
    }

    public async Task<long> CountAsync(CancellationToken cancel) =>
        (await FindAsync(cancel).ConfigureAwait(false))?.Info.State.Messages ?? 0;

    /// <summary>The reason is shortened or left out if the message leaves no room for it.</summary>
    public Task ParkAsync(StreamEntry entry, string reason, CancellationToken cancel)
    {
        NatsHeaders headers = Renamed(entry.Headers, ServerPrefix, CopyPrefix);
        long room = Math.Min(
            ErrorBytesMax,
            Math.Min(HeadersBytesMax, link.PayloadMax - entry.Body.Length) - headers.GetBytesLength(Encoding.UTF8)
            - $"{ErrorHeader}: \r\n".Length);
        if (room > 0)
        {
            headers[ErrorHeader] = string.Concat(reason.ReplaceLineEndings(" ").EnumerateRunes()
                .TakeWhile(one => (room -= one.Utf8SequenceLength) >= 0));
        }

        return link.PublishAsync($"{_root}.{Parked}.{entry.Place}.{entry.Subject}", headers, entry.Body, cancel);
    }

    /// <summary>A requeued message as it was before it was parked.</summary>
    public StreamEntry Restore(INatsJSMsg<byte[]> got)
    {
        string[] tokens = got.Subject[$"{_root}.{Requeued}.".Length..].Split('.', 2);
        return new(tokens[^1], tokens[0], Renamed(got.Headers, CopyPrefix, ServerPrefix), got.Data);
    }

    /// <summary>Deletes each parked message after its copy is stored. One that is parked again stays.</summary>
    public async Task<int> RequeueAsync(CancellationToken cancel)
    {
        if (await FindAsync(cancel).ConfigureAwait(false) is not { } stream)
        {
            return 0;
        }

        int moved = 0;
        for (ulong next = 1;
            await NextParkedAsync(stream, next, cancel).ConfigureAwait(false) is { } parked
            && parked.Seq <= stream.Info.State.LastSeq;
            next = parked.Seq + 1, moved++)
        {
            NatsHeaders headers = new(caseSensitive: true);
            link.Connection.HeaderParser.ParseHeaders(
                new(new ReadOnlySequence<byte>(Convert.FromBase64String(parked.Hdrs ?? ""))), headers);
            headers.Remove(ErrorHeader);
            string subject = $"{_root}.{Requeued}{parked.Subject[$"{_root}.{Parked}".Length..]}";
            await link.PublishAsync(subject, headers, parked.Data, cancel).ConfigureAwait(false);
            try
            {
                await stream.DeleteMessageAsync(new() { Seq = parked.Seq, NoErase = true }, cancel)
                    .ConfigureAwait(false);
            }
            catch (NatsJSApiException e) when (e.Error.ErrCode is ApiErrors.SequenceNotFound or ApiErrors.NotDeleted)
            {
                // Another call has moved it too. Otherwise it stays parked, and the inbox drops it after the next call.
            }
        }

        return moved;
    }

    /// <summary>Copies the headers without the reason. The client cannot write a name that is not ASCII.</summary>
    private static NatsHeaders Renamed(NatsHeaders? headers, string from, string to)
    {
        NatsHeaders copy = new(caseSensitive: true);
        foreach ((string name, StringValues values) in headers ?? [])
        {
            string renamed = name.StartsWith(from, StringComparison.Ordinal) ? to + name[from.Length..] : name;
            copy[MessageFormat.IsName(renamed) ? renamed : Uri.EscapeDataString(renamed)] = values;
        }

        copy.Remove(ErrorHeader);
        return copy;
    }

    private async Task<StoredMessage?> NextParkedAsync(INatsJSStream stream, ulong from, CancellationToken cancel)
    {
        try
        {
            return (await stream.GetAsync(new() { Seq = from, NextBySubj = $"{_root}.{Parked}.>" }, cancel)
                .ConfigureAwait(false)).Message;
        }
        catch (NatsJSApiException e) when (e.Error.ErrCode == ApiErrors.MessageNotFound)
        {
            return null;
        }
    }

    /// <summary>Returns null if the stream is missing, and throws if it is not fit for parked messages.</summary>
    private async Task<INatsJSStream?> FindAsync(CancellationToken cancel)
    {
        try
        {
            INatsJSStream stream = await link.JetStream.GetStreamAsync(options.ErrorQueue, null, cancel)
                .ConfigureAwait(false);
            return stream.Info.Config is { Retention: StreamConfigRetention.Workqueue, MaxAge.Ticks: 0 } config
                && config is { Discard: StreamConfigDiscard.New } or { MaxMsgs: <= 0, MaxBytes: <= 0 }
                && config.Subjects?.SequenceEqual([$"{_root}.>"]) == true
                    ? stream
                    : throw new IOException(
                        $"The stream {options.ErrorQueue} cannot keep parked messages. It needs the one subject "
                        + $"'{_root}.>', work queue retention, the discard policy New, and no MaxAge.");
        }
        catch (NatsJSApiException e) when (e.Error.ErrCode == ApiErrors.StreamNotFound)
        {
            return null;
        }
    }

    /// <summary>A parked message gets as many replicas as it had.</summary>
    private async Task<INatsJSStream> CreateAsync(CancellationToken cancel)
    {
        INatsJSStream source = await link.JetStream.GetStreamAsync(options.Stream, null, cancel).ConfigureAwait(false);
        StreamConfig config = new(options.ErrorQueue, [$"{_root}.>"])
        {
            Retention = StreamConfigRetention.Workqueue,
            Discard = StreamConfigDiscard.New,
            NumReplicas = source.Info.Config.NumReplicas,
        };
        try
        {
            return await link.JetStream.CreateStreamAsync(config, cancel).ConfigureAwait(false);
        }
        catch (NatsJSApiException e)
        {
            throw new IOException($"The stream {options.ErrorQueue} for parked messages cannot be created.", e);
        }
    }
}
