using System.Data;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Sidecar.Messages;

namespace Ccr.Sidecar;

/// <summary>The first line of the control protocol, which opens a transaction, or watches a request.</summary>
/// <param name="Options">The options of the transaction.</param>
/// <param name="Keeps">Another first line may follow the outcome.</param>
/// <param name="Watched">The token of the request whose outcome the program asks for.</param>
/// <param name="TraceParent">The program's span, in the form of the header traceparent.</param>
internal sealed record BeginLine(
    CcrRunOptions Options, bool Keeps = false, string? Watched = null, string? TraceParent = null)
{
    public const int Version = 1;

    private const string Form = """The first line must be a JSON object on one line, such as {"version":1}.""";

    /// <summary>Set if the line asks for a compensation instead.</summary>
    public CompensationLine? Compensation { get; init; }

    /// <exception cref="FormatException">The line is not valid. The message says why.</exception>
    public static BeginLine Parse(string line)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(line);
            JsonElement root = document.RootElement;
            if (root.TryGetProperty("version", out JsonElement version) && NumberOf(version) != Version)
            {
                throw new FormatException($"This sidecar speaks only version {Version} of the control protocol.");
            }

            BeginLine empty = new(new CcrRunOptions());
            return root.TryGetProperty(CompensationLine.Field, out _)
                ? empty with { Compensation = CompensationLine.Parse(root) }
                : root.EnumerateObject().Aggregate(empty, With);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            throw new FormatException(Form, e);
        }
    }

    private static BeginLine With(BeginLine line, JsonProperty option) => option.Name switch
    {
        "keep" or "watch" or "traceparent" when option.Value.ValueKind == JsonValueKind.Null => line,
        "keep" => bool.TryParse(option.Value.ToString(), out bool keeps)
            ? line with { Keeps = keeps }
            : throw new FormatException("keep must be true or false."),
        "watch" => line with { Watched = option.Value.ToString() },
        "traceparent" => line with { TraceParent = option.Value.ToString() },
        _ => line with { Options = With(line.Options, option) },
    };

    private static CcrRunOptions With(CcrRunOptions options, JsonProperty option) => option.Name switch
    {
        "version" => options,
        "timeoutMs" or "retries" or "isolation" when option.Value.ValueKind == JsonValueKind.Null => options,
        "timeoutMs" => NumberOf(option.Value) is > 0 and int timeoutMs
            ? options with { Timeout = TimeSpan.FromMilliseconds(timeoutMs) }
            : throw new FormatException("timeoutMs must be a whole number above 0."),
        "retries" => NumberOf(option.Value) is >= 0 and int retries
            ? options with { RetriesMax = retries }
            : throw new FormatException("retries must be a whole number, 0 or more."),
        "isolation" => options with { IsolationLevel = LevelOf(option.Value.ToString()) },
        _ => throw new FormatException(
            $"There is no option '{option.Name}'. The options are timeoutMs, isolation, retries, keep, traceparent and "
            + "watch. The sidecar has no snapshots."),
    };

    public static int? NumberOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.Number or JsonValueKind.String
        && double.TryParse(value.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
        && number == (int)number
            ? (int)number
            : null;

    private static IsolationLevel LevelOf(string name) =>
        new string([.. name.Where(char.IsLetterOrDigit)]).ToUpperInvariant() switch
        {
            "READCOMMITTED" or "READUNCOMMITTED" => IsolationLevel.ReadCommitted,
            "REPEATABLEREAD" => IsolationLevel.RepeatableRead,
            "SERIALIZABLE" => IsolationLevel.Serializable,
            _ => throw new FormatException(
                "isolation must be 'read committed', 'repeatable read' or 'serializable'. "
                + "The sidecar has no snapshots."),
        };
}

/// <summary>A line that the sidecar sends in the control protocol.</summary>
internal sealed record ControlReply(string State)
{
    public const string Open = "open", Watching = "watching";
    public const string Committed = "committed", Failed = "failed", Unknown = "unknown";

    private static readonly ControlJson Json = new(new JsonSerializerOptions(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    [JsonPropertyOrder(-1)]
    public int Version { get; init; } = BeginLine.Version;

    /// <summary>The ID of the transaction, as ccrctl shows it.</summary>
    public string? Id { get; init; }

    public string? Token { get; init; }

    /// <summary>The loopback port for drivers.</summary>
    public int? Port { get; init; }

    /// <summary>The address for calls, if the application has services.</summary>
    public string? Calls { get; init; }

    public string? Error { get; init; }

    /// <summary>The SQLSTATE, if a database's error is the cause.</summary>
    public string? Code { get; init; }

    public static ControlReply Parse(string line) =>
        JsonSerializer.Deserialize(line, Json.ControlReply) ?? throw new JsonException("The line is null.");

    public byte[] ToLine() => [.. JsonSerializer.SerializeToUtf8Bytes(this, Json.ControlReply), (byte)'\n'];
}

[JsonSerializable(typeof(ControlReply))]
internal sealed partial class ControlJson : JsonSerializerContext;
