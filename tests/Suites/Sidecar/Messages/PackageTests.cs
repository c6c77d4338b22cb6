using System.Net;
using System.Text.RegularExpressions;
using Ccr.Sidecar.Tests.Frameworks;
using Ccr.Sidecar.Tests.Services;
using Ccr.Sidecar.Tests.Support;
using static Ccr.Sidecar.Tests.Java.JavaProgram;

namespace Ccr.Sidecar.Tests.Messages;

/// <summary>A stage whose application has messages.</summary>
public sealed class MessageStage : IAsyncLifetime
{
    public Stage Stage { get; } = new() { Settings = ["Sidecar:Messages=orders"] };

    public ValueTask InitializeAsync() => Stage.InitializeAsync();

    public ValueTask DisposeAsync() => Stage.DisposeAsync();
}

/// <summary>Each package's functions for messages, with each kind of connection that they take.</summary>
/// <remarks>
/// The path "order" runs a transaction. It sends <see cref="Text"/> to "receipts" twice, the first time with a key and
/// a delay, and logs "charged ID KEY" in a compensated call. "receipts" inserts its body, and "refunds" uses no
/// database, and logs "refunded ID KEY".
/// </remarks>
[Trait("Category", "Long")]
public sealed class PackageTests(MessageStage fixture) : IClassFixture<MessageStage>
{
    private const string Text = "é😀 '?%s :a $1\\";

    private readonly Stage _stage = fixture.Stage;

    [Fact]
    [Needs("node npm")]
    public Task Node() => CheckAsync(["pg", "knex", "sequelize", "typeorm"], async folder =>
    {
        await NodePackage.InstallWithLibrariesAsync(folder);
        return [Prerequisites.Find("node"), "messages-app.mjs"];
    });

    [Fact]
    [Needs($"{ClientFolder.CurrentPython} {ClientFolder.Wheel}")]
    public Task Python() => CheckAsync(
        ["psycopg", "psycopg2", "sqlalchemy", "asyncpg", "async-psycopg", "async-sqlalchemy"], async folder =>
        {
            await folder.InstallWheelAsync();
            return [Prerequisites.Find(ClientFolder.CurrentPython), "messages_app.py"];
        });

    [Fact]
    [Needs(DebianRoot.Programs)]
    public Task Ruby() => CheckAsync(["pg", "sequel", "active-record"], async _ =>
    {
        await DebianRoot.InstallGemAsync(_stage);
        return DebianRoot.Puma(_stage, "messages_app.ru");
    });

    [Fact]
    [Needs(DebianRoot.Programs)]
    public Task Php() => CheckAsync(["laravel"], async _ =>
    {
        await DebianRoot.InstallComposerPackageAsync(_stage);
        return DebianRoot.Laravel(_stage);
    });

    [Fact]
    [Needs($"{Tools} {Jars}/tomcat10-embed-core.jar {Jars}/tomcat10-annotations-api.jar")]
    public Task Java() => CheckAsync(["jdbc"], async folder =>
    {
        string[] libraries = [.. Jdbc, "tomcat10-embed-core", "tomcat10-annotations-api"];
        return [.. await CompileAsync(folder, libraries, "TomcatApp.java"), "TomcatApp"];
    });

    private async Task CheckAsync(string[] libraries, Func<ClientFolder, Task<string[]>> prepare)
    {
        await _stage.UseAsync(Guid.NewGuid().ToString(), prepare);
        await SqlAsync("DROP TABLE IF EXISTS receipts; CREATE TABLE receipts (body text, at timestamptz)");
        foreach (string library in libraries)
        {
            Assert.True(await OrderAsync(library, "kept") == "200 committed", $"{library}: {_stage.Log}");
            Assert.Equal("200 failed", await OrderAsync(library, "undone"));
        }

        Assert.StartsWith("400", await PostAsync("refunds", ("ccr-message", "faked")));
        Assert.DoesNotMatch("^2", await PostAsync("refunds", ("ccr-message", "faked"), (Work.Header, "faked")));
        await Until.TrueAsync(
            async () => await SqlAsync("SELECT count(*) FROM ccr.outbox_jobs") == "0",
            () => $"no message is left.\n{_stage.Log}\n{_stage.Sidecar.Log}", Wait.Limit);

        Assert.Equal(2 * libraries.Length, Logged("charged").Length);
        Assert.Equal(Logged("charged").Where(one => one.Contains("-undone ")), Logged("refunded"));
        Assert.Equal(
            string.Join('|', libraries.Order(StringComparer.Ordinal).Select(one => $"{one}-kept {Text} 2 true")),
            await SqlAsync("""
                SELECT string_agg(line, '|' ORDER BY line COLLATE "C") FROM (
                    SELECT body || ' ' || count(*) || ' ' || (max(at) > min(at) + interval '0.5 s') AS line
                    FROM receipts GROUP BY body) AS lines
                """));
    }

    private string[] Logged(string word) =>
        [.. Regex.Matches(_stage.Log, $@"{word} (\S* \S+)").Select(one => one.Groups[1].Value).Order()];

    private Task<string> SqlAsync(string sql) => _stage.Servers.First.ScalarAsync(sql, "orders");

    private Task<string> OrderAsync(string library, string end) =>
        PostAsync($"order?via={library}&id={library}-{end}&text={Uri.EscapeDataString($"{library}-{end} {Text}")}");

    /// <summary>Sends a request to the program's own port, and returns the status and the body.</summary>
    private async Task<string> PostAsync(string target, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, $"http://{IPAddress.Loopback}:{_stage.Port}/{target}");
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        using HttpResponseMessage response = await SidecarApp.Http.SendAsync(request);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }
}
