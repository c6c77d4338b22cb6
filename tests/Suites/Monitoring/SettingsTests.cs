using Ccr.Services.Endpoints;

namespace Ccr.Monitoring.Tests;

/// <summary>The setting Http, and --check-config.</summary>
public sealed class SettingsTests : IDisposable
{
    private readonly DirectoryInfo _scratch = TestFolder.Create();

    private string Data => Path.Combine(_scratch.FullName, "data");

    [Theory]
    [InlineData("7480", "127.0.0.1:7480")]
    [InlineData(":7480", "0.0.0.0:7480")]
    [InlineData(" HTTP://Localhost:7480/ ", "127.0.0.1:7480")]
    [InlineData("https://*:7480", "0.0.0.0:7480")]
    [InlineData("[::1]:7480", "[::1]:7480")]
    public void An_address_is_read_as_people_type_it(string typed, string meant) =>
        Assert.Equal(meant, HttpAddress.Parse(typed).ToString());

    [Theory]
    [InlineData("true")]
    [InlineData("127.0.0.1")]
    [InlineData("70000")]
    [InlineData("tokyo:7480")]
    public void Anything_else_is_refused_with_an_example(string typed) =>
        Assert.Contains("such as 127.0.0.1", Assert.Throws<FormatException>(() => HttpAddress.Parse(typed)).Message);

    [Fact]
    public async Task The_settings_in_force_are_printed_without_secrets_and_nothing_is_created()
    {
        (int code, string output) = await CheckAsync("""
            "Http": 7480, "Manager": { "VoteTimeoutMs": "5s", "Lanes": 1, "Peers": { "osaka": "127.0.0.1:7410" } },
            "Ccr": { "Databases": { "orders": { "Connection": "postgres://shop:s3cret@127.0.0.1/orders" } } }
            """);

        Assert.True(code == 0, output);
        Assert.Superset(
            new HashSet<string>
            {
                "Node = tokyo", "Http = 127.0.0.1:7480", "Manager:VoteTimeoutMs = 5000", "Manager:Lanes = 3",
                "Manager:Trace = true", "Manager:Peers:osaka = 127.0.0.1:7410", "Files:Listen = 127.0.0.1:0",
                "Ccr:Databases:orders:Kind = postgresql", "Ccr:Databases:orders:Connection = (hidden)",
            },
            output.Split('\n').ToHashSet());
        Assert.DoesNotContain("s3cret", output);
        Assert.False(Directory.Exists(Data));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(""" "Manager": { "VoteTimeoutMs": -5 } """, "VoteTimeoutMs")]
    [InlineData(""" "Location": { "Listen": "0.0.0.0:7401" } """, "without certificates")]
    [InlineData(""" "Ccr": { "Databases": { "a": { "Connection": "Password=a;s3cret=b" } } } """, "a:Connection")]
    public async Task A_wrong_setting_is_named_and_the_exit_code_is_2(string settings, string named)
    {
        (int code, string output) = await CheckAsync(settings);

        Assert.Contains(named, output);
        Assert.DoesNotContain("s3cret", output);
        Assert.Equal(2, code);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_start_without_the_setting_removes_the_old_address()
    {
        using TestNode node = new("tokyo", "--http", "");
        string address = Path.Combine(node.Layout.Root, "http.address");
        node.Layout.Prepare();
        await File.WriteAllTextAsync(address, node.Url);

        await node.StartAsync();

        Assert.False(File.Exists(address));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("""{ "Root": "/no/such/directory" }""", null, "Files:Root does not exist")]
    [InlineData("""{ "Root": "/" }""", null, "is inside the root")]
    [InlineData("{}", """{ "databases": [] }""", "databases.json")]
    public async Task CheckConfigRejectsWhatTheStartWouldReject(string files, string? databases, string cause)
    {
        if (databases is not null)
        {
            await File.WriteAllTextAsync(
                Path.Combine(Directory.CreateDirectory(Data).FullName, "databases.json"), databases);
        }

        (int code, string output) = await CheckAsync($"\"Files\": {files}");

        Assert.Equal(2, code);
        Assert.Contains(cause, output, StringComparison.Ordinal);
    }

    public void Dispose() => _scratch.Delete(recursive: true);

    private async Task<(int Code, string Output)> CheckAsync(string settings)
    {
        string file = Path.Combine(_scratch.FullName, "node.json");
        await File.WriteAllTextAsync(file, $$"""{ "Node": "tokyo", "Data": "{{Data}}", {{settings}} }""");
        return await Tool.RunAsync(
            ["env", "CCR_MANAGER__LANES=3", .. TestNode.Command, "--config", file, "--check-config"]);
    }
}
