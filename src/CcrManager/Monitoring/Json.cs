using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol;

namespace Ccr.Monitoring;

/// <summary>The forms of the page's data.</summary>
internal static class Json
{
    /// <summary>A page that stays open during an upgrade asks for a reload when this changes.</summary>
    private const int Format = 2;

    /// <summary>Control characters become visible, because operators paste these texts into terminals.</summary>
    public static JsonNode? Text(object? value) => value?.ToString() is { } text ? Printable.Of(text) : null;

    /// <summary>RolledBack becomes "rolled back".</summary>
    public static JsonNode Words(Enum value) =>
        JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString()).Replace('_', ' ');

    public static JsonArray List<T>(IEnumerable<T>? items, Func<T, JsonNode?> form) =>
        new([.. (items ?? []).Select(form)]);

    public static EndpointResponse Response(JsonObject document)
    {
        document["format"] = Format;
        return new EndpointResponse(200, "application/json", Encoding.UTF8.GetBytes(document.ToJsonString()));
    }
}
