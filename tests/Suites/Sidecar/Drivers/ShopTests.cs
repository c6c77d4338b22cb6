using System.Net;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Ccr.Sidecar.Tests.Support;
using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests;

/// <summary>The callers of samples/languages, with its service billing.py.</summary>
[Needs($"{Psycopg} {Wheel}")]
public sealed class ShopTests(Servers servers) : IClassFixture<Servers>, IDisposable
{
    private readonly ClientFolder _folder = new();

    [Fact]
    [Needs("node npm")]
    public async Task An_order_of_Node_js_commits_only_with_its_charge_in_Python()
    {
        await NodePackage.InstallWithLibrariesAsync(_folder);
        await AssertAllOrNothingAsync("node", "env", "PGUSER=ccr", "node", "shop.mjs");
    }

    [Fact]
    [Trait("Category", "Long")]
    [Needs("curl")]
    public Task An_order_of_a_shell_script_commits_only_with_its_charge_in_Python() =>
        AssertAllOrNothingAsync("shell", SidecarProcess.Program, "run", "--", "./shop.sh");

    public void Dispose() => _folder.Dispose();

    private async Task AssertAllOrNothingAsync(string prefix, params string[] caller)
    {
        int port = KeptPort.Take();
        await using SidecarProcess billing = await SidecarProcess.StartAsync(
            "billing", servers.Setting("accounts"), "Ccr:ServeAs=billing", $"Sidecar:Program=http://127.0.0.1:{port}");
        await _folder.InstallWheelAsync();
        TestCommand serve = _folder.Command(billing, Python, "billing.py", $"{port}");
        serve.Environment["PGUSER"] = "ccr";
        using TestProcess service = serve.Start();
        await using SidecarProcess shop = await SidecarProcess.StartAsync(
            "shop", servers.Setting("orders"), servers.Setting("stock"), $"Ccr:Services:billing={billing.Url}");
        await service.ExpectLineAsync("Billing listens");
        (string charged, string sold) = ($"{prefix}-charged", $"{prefix}-sold");

        // A request outside a transaction gets one of its own.
        using HttpClient client = new() { BaseAddress = new Uri(billing.Url) };
        using HttpResponseMessage alone = await client.PostAsync(new Uri($"charges/{charged}", UriKind.Relative), null);
        await _folder.Command(shop, [.. caller, sold]).RunAsync();
        ProcessResult refused = await _folder.Command(shop, [.. caller, charged]).RunAsync(expected: 1);

        Assert.Equal(HttpStatusCode.Created, alone.StatusCode);
        Assert.Matches("(answered|error:) 409", refused.Error);
        Assert.Equal([sold], await servers.IdsAsync("orders", prefix));
        Assert.Equal([sold], await servers.IdsAsync("stock", prefix));
        Assert.Equal([charged, sold], await servers.IdsAsync("accounts", prefix));
    }
}
