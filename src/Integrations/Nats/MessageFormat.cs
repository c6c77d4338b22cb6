using Ccr.Messaging;
using NATS.Client.Core;

namespace Ccr.Nats;

/// <summary>The subject and the headers of a message in a stream.</summary>
internal static class MessageFormat
{
    /// <summary>
    /// A stream drops a message if it has recently stored one with that header's value, for any subject. So the value
    /// is "SUBJECT ID", and one ID can go to several subjects.
    /// </summary>
    private const string IdHeader = "Nats-Msg-Id";

    /// <summary>Why NATS cannot carry the message unchanged, or null.</summary>
    public static string? WhyUnfit(OutboxMessage message)
    {
        if (message.Exchange is { Length: > 0 })
        {
            return "NATS has no exchanges. Leave Exchange unset, and give the subject as the destination.";
        }

        if (message.Destination.Any(char.IsWhiteSpace)
            || message.Destination.Split('.').Any(token => token is "" or "*" or ">"))
        {
            return "The destination is no subject: it has white space, a wildcard or an empty token.";
        }

        return FieldsOf(message).FirstOrDefault(one => !IsName(one.Key) || !IsValue(one.Value)).Key is { } name
            ? $"NATS cannot carry the header '{name}'. A name needs printable ASCII, without a space or a colon. "
                + "A value or an ID may have no line break, and no space at its ends."
            : null;
    }

    public static NatsHeaders HeadersOf(OutboxMessage message)
    {
        NatsHeaders headers = new(caseSensitive: true);
        foreach ((string name, string value) in FieldsOf(message))
        {
            headers[name] = value;
        }

        return headers;
    }

    /// <summary>The publisher's ID, or null. Bytes that are not UTF-8 could make two IDs look the same.</summary>
    public static string? IdIn(string subject, NatsHeaders headers) => headers[IdHeader].ToString() switch
    {
        var id when id.StartsWith($"{subject} ", StringComparison.Ordinal) => id[(subject.Length + 1)..],
        var id when id.Length > 0 && !id.Contains('\uFFFD', StringComparison.Ordinal) => id,
        _ => null,
    };

    public static bool IsName(string name) => name.Length > 0 && name.All(one => one is > ' ' and <= '~' and not ':');

    private static bool IsValue(string value) =>
        !value.AsSpan().ContainsAny('\r', '\n') && value.AsSpan().Trim(" \t").Length == value.Length;

    /// <summary>The ID comes first, because NATS 2.9 looks only at the first occurrence of its header's name.</summary>
    private static IEnumerable<KeyValuePair<string, string>> FieldsOf(OutboxMessage message)
    {
        (string Name, string? Value)[] options =
        [
            ("ccr-correlation-id", message.CorrelationId), ("ccr-reply-to", message.ReplyTo),
            ("ccr-type", message.Type),
        ];
        return
        [
            new(IdHeader, $"{message.Destination} {message.Id}"), .. message.Headers.Where(one => one.Key != IdHeader),
            .. options.Where(one => one.Value is not null).Select(one => KeyValuePair.Create(one.Name, one.Value!)),
        ];
    }
}
