using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Ccr.Sidecar.Tests.Services;
using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>
/// Vendure adds a product and its variant in two requests. Its events wait for TypeORM's commit. One reaches a
/// subscriber of the test, and another adds the job that fills the search index.
/// </summary>
[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class VendureTests(Stage stage) : RealApplicationTest(stage)
{
    private string? _session;

    protected override string Table => "product_variant";

    protected override int HookCount => 2;

    protected override bool HidesConflicts => true;

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await NodePackage.InstallWithLibrariesAsync(folder, "vendure");
        return [Prerequisites.Find("node"), "vendure-app.cjs"];
    }

    protected override Task<string> RowsAsync(string name) => QueryAsync($"""
        SELECT string_agg(concat_ws(' ', t.name, t.slug, v.sku, p.price, l."stockOnHand", m.type, m.quantity), ', ')
        FROM product_translation t
        LEFT JOIN product_variant v ON v."productId" = t."baseId"
        LEFT JOIN product_variant_price p ON p."variantId" = v.id
        LEFT JOIN stock_level l ON l."productVariantId" = v.id
        LEFT JOIN stock_movement m ON m."productVariantId" = v.id
        WHERE t.name = '{name}'
        """);

    protected override async Task<string[]> HooksAsync(string name)
    {
        string indexed = await QueryAsync($"""
            SELECT string_agg(concat_ws(' ', 'indexed', "productName", price), ', ')
            FROM search_index_item WHERE sku = '{name}'
            """);
        IEnumerable<string> events =
            Stage.Log.Split('\n').Where(line => line.StartsWith($"event {name} ", StringComparison.Ordinal));
        return [.. events.Append(indexed).Where(one => one != "")];
    }

    private protected override async Task OperateAsync(ProgramTransaction? transaction, string name)
    {
        _session ??= await SetUpAsync();
        string words = $"languageCode: en, name: \"{name}\"";
        JsonNode product = await MutateAsync(
            transaction,
            $$"""createProduct(input: {translations: [{ {{words}}, slug: "{{name}}", description: ""}]})""");
        await MutateAsync(transaction, $$"""
            createProductVariants(input: [{
                productId: {{product["id"]}}, sku: "{{name}}", price: 100, stockOnHand: 5, translations: [{ {{words}} }]
            }])
            """);
    }

    /// <summary>Logs in, and gives the shop the zone and the tax category that a variant needs.</summary>
    private async Task<string> SetUpAsync()
    {
        const string LogIn = """mutation { login(username: "admin", password: "a-test-password") { __typename } }""";
        using HttpResponseMessage response = await SidecarApp.Http.PostAsJsonAsync(
            new Uri($"http://127.0.0.1:{Stage.Port}/admin-api"), new { query = LogIn });
        _session = response.Headers.GetValues("vendure-auth-token").Single();
        JsonNode? zone = (await MutateAsync(null, """createZone(input: {name: "all"})"""))["id"];
        await MutateAsync(null, """createTaxCategory(input: {name: "usual", isDefault: true})""");
        await MutateAsync(
            null, $"updateChannel(input: {{id: 1, defaultTaxZoneId: {zone}, defaultShippingZoneId: {zone}}})",
            "__typename");
        return _session;
    }

    /// <summary>GraphQL reports an error with the status 200.</summary>
    private async Task<JsonNode> MutateAsync(ProgramTransaction? transaction, string mutation, string field = "id")
    {
        HttpRequestMessage request = new(HttpMethod.Post, "admin-api")
        {
            Content = JsonContent.Create(new { query = $"mutation {{ result: {mutation} {{ {field} }} }}" }),
            Headers = { Authorization = new("Bearer", _session) },
        };
        JsonNode answer = JsonNode.Parse(await SendAsync(transaction, request, HttpStatusCode.OK))!;
        Assert.True(answer["errors"] is null, $"{answer}");
        return answer["data"]!["result"]!;
    }
}
