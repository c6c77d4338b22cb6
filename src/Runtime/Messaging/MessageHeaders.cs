using System.Buffers;
using System.Diagnostics;
using System.Text;
using System.Text.Json;

namespace Ccr.Messaging;

/// <summary>Stores a message's headers as a JSON object in ASCII, with the W3C trace context.</summary>
internal static class MessageHeaders
{
    private const string TraceParent = "traceparent", TraceState = "tracestate";

    /// <exception cref="ArgumentException">The headers are too large, or one is not valid.</exception>
    public static string Encode(IReadOnlyDictionary<string, string> headers, Activity? trace, string parameter)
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

    /// <summary>Null if somebody has changed the text into something else.</summary>
    public static Dictionary<string, string>? Decode(string text)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(text);
            return json.RootElement.EnumerateObject().ToDictionary(one => one.Name, one => one.Value.GetString() ?? "");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }
}
