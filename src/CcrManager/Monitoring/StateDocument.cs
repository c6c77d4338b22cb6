using System.Text.Json.Nodes;
using Ccr.CcrManager;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using static Ccr.Monitoring.Json;

namespace Ccr.Monitoring;

/// <summary>api/state: the health report and its details. A part that could not be read has an error.</summary>
internal static class StateDocument
{
    private const int RowsMax = 200;

    private static readonly TimeSpan SectionTimeout = TimeSpan.FromSeconds(3);

    public static async Task<EndpointResponse> ReadAsync(
        IConsoleSource source, IEnumerable<IConsoleSection> sections, SlowPart branches)
    {
        Task<JsonObject> manager = ManagerAsync(source), held = HeldAsync(source);
        Task<JsonObject>? open = source.IsApplication ? null : NodeDocument.OpenAsync(source.Socket);
        Task<JsonObject>? rollbacks = source.IsApplication ? null : NodeDocument.RollbacksAsync(source.Socket);
        Task<JsonNode?> prepared = branches.ReadAsync(() => PreparedAsync(source));
        Task<JsonObject[]> tables = Task.WhenAll(sections.Select(TableAsync));
        NodeHealth health = await source.HealthAsync(CancellationToken.None).ConfigureAwait(false);
        return Response(new JsonObject
        {
            ["node"] = Text(health.Node),
            ["level"] = Words(health.Level),
            ["ccrctl"] = Text(source.Ccrctl("").TrimEnd()),
            ["problems"] = List(health.Problems, Of),
            ["ended"] = List(source.EndedProblems, JournalDocument.Of),
            ["journal"] = JournalDocument.Of(source.Journal),
            ["readings"] = List(health.Readings, one => new JsonObject
            {
                ["name"] = one.Name,
                ["subject"] = Text(one.Subject),
                ["value"] = one.Value,
            }),
            ["replicas"] = List(source.Replicas, one => new JsonObject
            {
                ["node"] = Text(one.Node),
                ["owner"] = Text(one.Owner),
                ["level"] = Words(one.Level),
                ["state"] = Text(one.State),
                ["host"] = Text(one.Host),
                ["version"] = Text(one.Version),
            }),
            ["manager"] = await manager.ConfigureAwait(false),
            ["open"] = open is null ? null : await open.ConfigureAwait(false),
            ["rollbacks"] = rollbacks is null ? null : await rollbacks.ConfigureAwait(false),
            ["held"] = await held.ConfigureAwait(false),
            ["prepared"] = await prepared.ConfigureAwait(false)
                ?? Of(null, "The databases have not listed their prepared branches yet."),
            ["tables"] = List(await tables.ConfigureAwait(false), table => table),
        });
    }

    private static async Task<JsonObject> ManagerAsync(IConsoleSource source)
    {
        (Status? status, string? error) = await ManagerQuery.AskAsync<Status, AskStatus>(
            source.Socket, reference => new(reference)).ConfigureAwait(false);
        return new JsonObject
        {
            ["error"] = Text(error),
            ["version"] = Text(status?.Version),
            ["address"] = Text(status?.Address),
            ["upMs"] = status?.UpMs,
            ["servers"] = List(status?.Servers, server => new JsonObject
            {
                ["name"] = Text(server.Server),
                ["kind"] = Text(server.Kind),
                ["isConnected"] = server.Connected,
            }),
            ["peers"] = List(status?.Peers, peer => new JsonObject
            {
                ["node"] = Text(peer.Identity.Node),
                ["address"] = Text(peer.Address),
                ["version"] = Text(peer.Version),
                ["state"] = Text(peer.State),
            }),
        };
    }

    private static async Task<JsonObject> HeldAsync(IConsoleSource source)
    {
        (Actions? held, string? error) = await ManagerQuery.AskAsync<Actions, AskActions>(
            source.Socket, reference => new(reference, null, Held: true, RowsMax)).ConfigureAwait(false);
        return new JsonObject
        {
            ["error"] = Text(error),
            ["total"] = held?.Total,
            ["items"] = List(held?.Items, one => new JsonObject
            {
                ["id"] = Text(one.Action),
                ["ageMs"] = one.AgeMs,
                ["state"] = one.Damages.Count > 0 ? "heuristic damage"
                    : one.State == WirePhrases.HeldState ? "quarantined" : Words(one.Outcome),
                ["superior"] = Text(one.Superior),
                ["branches"] = List(one.Branches, branch => Text(branch.To)),
                ["note"] = Text(string.Join(' ', one.Damages.Select(damage => damage.Text).Append(one.Note))),
            }),
        };
    }

    private static async Task<JsonObject> PreparedAsync(IConsoleSource source)
    {
        (Orphans? all, string? error) = await ManagerQuery.AskAsync<Orphans, AskOrphans>(
            source.Socket, reference => new(reference, null)).ConfigureAwait(false);
        return Of(all, error);
    }

    private static JsonObject Of(Orphans? all, string? error)
    {
        IEnumerable<Orphan>? worst =
            all?.Items.OrderByDescending(one => one.Blocked > 0).ThenByDescending(one => one.AgeMs).Take(RowsMax);
        return new JsonObject
        {
            ["error"] = Text(error),
            ["isCut"] = all is { More: true } or { Items.Count: > RowsMax },
            ["notes"] = List(all?.Notes, Text),
            ["items"] = List(worst, one => new JsonObject
            {
                ["database"] = Text(one.Database),
                ["name"] = Text(one.Name),
                ["id"] = Text(one.Action),
                ["ageMs"] = one.AgeMs,
                ["locks"] = one.Locks,
                ["blocked"] = one.Blocked,
                ["waiters"] = Text(one.Waiters),
                ["verdict"] = Text(one.Verdict),
            }),
        };
    }

    private static async Task<JsonObject> TableAsync(IConsoleSection section)
    {
        JsonObject result = new() { ["title"] = Text(section.Title) };
        using CancellationTokenSource late = new(SectionTimeout);
        try
        {
            ConsoleTable table = await section.ReadAsync(late.Token).WaitAsync(late.Token).ConfigureAwait(false);
            result["columns"] = List(table.Columns, Text);
            result["rows"] = List(
                table.Rows, row => new JsonObject { ["level"] = Words(row.Level), ["cells"] = List(row.Cells, Text) });
        }
        catch (Exception e)
        {
            result["error"] = Text(late.IsCancellationRequested ? "The query timed out." : e.Message);
        }

        return result;
    }

    private static JsonObject Of(HealthProblem problem) => new()
    {
        ["kind"] = Text(problem.Kind),
        ["level"] = Words(problem.Level),
        ["subject"] = Text(problem.Subject),
        ["cause"] = Text(problem.Cause),
        ["command"] = Text(problem.Command),
        ["ageMs"] = problem.AgeMs,
        ["node"] = Text(problem.Node),
        ["count"] = problem.Count,
    };
}
