using System.Buffers;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// Stores a message's headers as a JSON object in ASCII, with the W3C trace context (version 1). A message with options
/// has the array [2, headers, options] instead, which version 0.3.0 refuses to send.
/// </summary>
internal static class MessageHeaders
{
    private const int OptionsVersion = 2;
    private const string TraceParent = "traceparent", TraceState = "tracestate";
    private const string Exchange = "exchange", Mandatory = "mandatory", CorrelationId = "correlationId";
    private const string ReplyTo = "replyTo", Type = "type", TimeToLive = "timeToLiveTicks";

    /// <exception cref="ArgumentException">A header or an option is too large, or not valid.</exception>
    public static string Encode(OutboxMessage message, Activity? trace, string parameter)
    {
        string headers = Encode(message.Headers, trace, parameter);
        if (message is { Exchange: null, Mandatory: true, CorrelationId: null, ReplyTo: null, Type: null }
            && message.TimeToLive is null)
        {
            return headers;
        }

        if (message.TimeToLive < TimeSpan.Zero)
        {
            throw new ArgumentException("The message's TimeToLive is negative.", parameter);
        }

        JsonObject options = new() { [Mandatory] = message.Mandatory, [TimeToLive] = message.TimeToLive?.Ticks };
        foreach ((string name, string? value) in (ReadOnlySpan<(string, string?)>)
        [
            (Exchange, message.Exchange), (CorrelationId, message.CorrelationId), (ReplyTo, message.ReplyTo),
            (Type, message.Type),
        ])
        {
            int bytes = MessageLimits.BytesOf(value ?? "", $"option {name}", parameter);
            MessageLimits.CheckSize(bytes, MessageLimits.OptionBytes, $"option {name}", parameter);
            options[name] = value;
        }

        return $"[{OptionsVersion},{headers},{options.ToJsonString()}]";
    }

    /// <summary>
    /// Decodes a stored message. Null if its headers were edited into an invalid form, or a later version has written
    /// them.
    /// </summary>
    public static OutboxMessage? Decode(OutboxRow row)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(row.Headers);
            JsonElement root = json.RootElement;
            if (row.HasOptions && (root.GetArrayLength() != 3 || root[0].GetInt32() != OptionsVersion))
            {
                return null;
            }

            OutboxMessage message = new(row.Destination, row.Body)
            {
                Id = row.Id,
                Key = row.Key,
                Headers = (row.HasOptions ? root[1] : root).EnumerateObject()
                    .ToDictionary(one => one.Name, one => one.Value.GetString() ?? ""),
            };
            return row.HasOptions ? WithOptions(message, root[2]) : message;
        }
        catch (Exception e) when (
            e is JsonException or InvalidOperationException or ArgumentException or FormatException
                or KeyNotFoundException)
        {
            return null;
        }
    }

    /// <summary>
    /// The route of a message: its destination and exchange. Messages with the same route share one circuit breaker.
    /// </summary>
    public static string RouteOf(OutboxRow row) => row.Route ??=
        row.HasOptions && Decode(row)?.Exchange is { } exchange ? $"{row.Destination} at {exchange}" : row.Destination;

    public static bool HaveOneRoute(OutboxRow[] rows) => !rows.DistinctBy(RouteOf).Skip(1).Any();

    private static OutboxMessage WithOptions(OutboxMessage message, JsonElement options) => message with
    {
        Exchange = options.GetProperty(Exchange).GetString(),
        Mandatory = options.GetProperty(Mandatory).GetBoolean(),
        CorrelationId = options.GetProperty(CorrelationId).GetString(),
        ReplyTo = options.GetProperty(ReplyTo).GetString(),
        Type = options.GetProperty(Type).GetString(),
        TimeToLive = options.GetProperty(TimeToLive) is { ValueKind: JsonValueKind.Number } ticks
            ? TimeSpan.FromTicks(ticks.GetInt64())
            : null,
    };

    private static string Encode(IReadOnlyDictionary<string, string> headers, Activity? trace, string parameter)
    {
        long bytes = 0;
        foreach ((string name, string? value) in headers)
        {
            MessageLimits.CheckName(name, "name of a header", parameter);
            bytes += Encoding.UTF8.GetByteCount(name) + MessageLimits.BytesOf(
                value ?? throw new ArgumentException("The value of a header is null.", parameter),
                "value of a header", parameter);
        }

        MessageLimits.CheckSize(bytes, MessageLimits.HeadersBytes, "list of headers", parameter);
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer))
        {
            json.WriteStartObject();
            foreach ((string name, string value) in headers)
            {
                json.WriteString(name, value);
            }

            if (trace is { IdFormat: ActivityIdFormat.W3C } && !headers.ContainsKey(TraceParent))
            {
                json.WriteString(TraceParent, trace.Id);
                if (trace.TraceStateString is [_, ..] state && !headers.ContainsKey(TraceState))
                {
                    json.WriteString(TraceState, state);
                }
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
