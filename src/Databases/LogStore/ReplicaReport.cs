using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>A replica's report to the other replicas, in the state of its slot (ADR 0033).</summary>
/// <param name="Tag">
/// The tag of the replica's process. An older release that takes the slot over leaves the report as it is.
/// </param>
/// <param name="Host">The replica's machine or pod.</param>
/// <param name="Version">The replica's version of Ccr.</param>
/// <param name="Problems">The problems that only this replica can see.</param>
internal sealed record ReplicaReport(string Tag, string Host, string Version, IReadOnlyList<HealthProblem> Problems)
{
    public const string StateName = "report";

    private const int Format = 1;

    public static ReplicaReport Own(string? tag, IReadOnlyList<HealthProblem> problems) =>
        new(tag ?? "", Environment.MachineName, CcrTelemetry.Version ?? "", problems);

    /// <summary>
    /// Parses a report. Returns null unless it has this format, and was written by the process with this tag.
    /// </summary>
    public static ReplicaReport? Decode(byte[]? stored, string tag)
    {
        try
        {
            return stored is not null && JsonNode.Parse(stored) is JsonObject all && (int?)all["format"] == Format
                && Text(all, "tag") == tag && all["problems"] is JsonArray problems
                ? new ReplicaReport(tag, Text(all, "host"), Text(all, "version"), [.. problems.Select(ProblemOf)])
                : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    public byte[] Encode() => System.Text.Encoding.UTF8.GetBytes(new JsonObject
    {
        ["format"] = Format,
        ["tag"] = Tag,
        ["host"] = Host,
        ["version"] = Version,
        ["problems"] = new JsonArray([.. Problems.Select(JsonOf)]),
    }.ToJsonString());

    /// <summary>The replica's problems, as another process shows them.</summary>
    public IEnumerable<HealthProblem> ProblemsAt(string slot) =>
        Problems.Select(one => one with { Cause = $"At {slot} on {Host}: {one.Cause}" });

    private static JsonNode JsonOf(HealthProblem problem) => new JsonObject
    {
        ["kind"] = problem.Kind,
        ["level"] = (int)problem.Level,
        ["subject"] = problem.Subject,
        ["cause"] = problem.Cause,
        ["node"] = problem.Node,
        ["count"] = problem.Count,
    };

    private static HealthProblem ProblemOf(JsonNode? one) => new(
        Text(one, "kind"), (HealthLevel?)(int?)one?["level"] ?? HealthLevel.Unknown, Text(one, "subject"),
        Text(one, "cause"), "")
    {
        Node = Text(one, "node"),
        Count = (long?)one?["count"] ?? 1,
    };

    private static string Text(JsonNode? parent, string name) => (string?)parent?[name] ?? "";
}
