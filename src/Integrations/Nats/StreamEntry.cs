using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Ccr.Nats;

/// <summary>A message as its stream has stored it.</summary>
/// <param name="Subject">The message's subject.</param>
/// <param name="Place">Its sequence number and its time. The number alone repeats in a recreated stream.</param>
/// <param name="Headers">The message's headers.</param>
/// <param name="Body">The message's content.</param>
internal sealed record StreamEntry(string Subject, string Place, NatsHeaders Headers, ReadOnlyMemory<byte> Body)
{
    public static StreamEntry Of(INatsJSMsg<byte[]> got)
    {
        NatsJSMsgMetadata stored = got.Metadata!.Value;
        return new(
            got.Subject, $"{stored.Sequence.Stream}-{stored.Timestamp.ToUnixTimeMilliseconds()}",
            got.Headers ?? new(caseSensitive: true), got.Data);
    }

    public NatsMessage ToMessage(string stream) =>
        new(MessageFormat.IdIn(Subject, Headers) ?? $"{stream}:{Place}", Body)
        {
            Subject = Subject,
            Headers = Headers.ToDictionary(one => one.Key, one => one.Value.ToString()),
        };
}
