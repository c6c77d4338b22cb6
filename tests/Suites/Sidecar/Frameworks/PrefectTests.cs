using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Prefect's server creates a flow and a run, and takes that run through its states.</summary>
[Trait("Category", "Long")]
[Needs($"{Python} {ClientFolder.Wheel}")]
public sealed class PrefectTests(Stage stage) : RealApplicationTest(stage)
{
    private const string Python = "prefect-3/bin/python";

    protected override string Table => "flow_run_state";

    protected override int HookCount => 3;

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        return [Prerequisites.Find(Python), "prefect_app.py"];
    }

    protected override Task<string> RowsAsync(string name) => QueryAsync($"""
        SELECT format('flows %s, runs %s, states %s',
            array(SELECT name FROM flow WHERE name = '{name}'),
            array(SELECT (state_type, run_count) FROM flow_run WHERE name = '{name}'),
            array(SELECT type FROM {Table} s JOIN flow_run r ON r.id = flow_run_id WHERE r.name = '{name}'
                ORDER BY s.timestamp))
        """);

    protected override async Task<string[]> HooksAsync(string name) => (await QueryAsync(
        $"SELECT string_agg(event, ' ') FROM events WHERE resource->>'prefect.resource.name' = '{name}'"))
        .Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private protected override async Task OperateAsync(ProgramTransaction? transaction, string name)
    {
        JsonNode flow = await PostAsync(transaction, "flows/", new { name });
        JsonNode run = await PostAsync(
            transaction, "flow_runs/", new { flow_id = $"{flow["id"]}", name, state = new { type = "PENDING" } });
        foreach (string type in (string[])["RUNNING", "COMPLETED"])
        {
            JsonNode result =
                await PostAsync(transaction, $"flow_runs/{run["id"]}/set_state", new { state = new { type } });
            Assert.Equal("ACCEPT", $"{result["status"]}");
        }
    }

    private async Task<JsonNode> PostAsync(ProgramTransaction? transaction, string path, object body)
    {
        HttpRequestMessage request = new(HttpMethod.Post, $"api/{path}")
        {
            Content = new StringContent(JsonSerializer.Serialize(body), null, "application/json"),
        };
        return JsonNode.Parse(await SendAsync(transaction, request, HttpStatusCode.Created))!;
    }
}
