using System.Reflection;
using Ccr.Contract.Support;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Contract;

/// <summary>Settings as people type them give the clean result, or an error with the right form.</summary>
public sealed class TypedSettingsTests : IDisposable
{
    private const string WithoutTls = """ "Ccr": { "AcceptedRisks": ["etcd-without-tls"] } """;

    private readonly Scenario _scenario = new();

    public void Dispose() => _scenario.Dispose();

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(""" "Cluster": false """, 2, "\"Etcd\": [")]
    [InlineData($$""" "Cluster": "shop", {{WithoutTls}} """, 0, "taken as etcd's host, shop:2379")]
    [InlineData($$""" "Cluster": { "Etcd": { "a": "db1" } }, {{WithoutTls}} """, 0, "http://db1:2379")]
    [InlineData(""" "Cluster": "http://db1" """, 2, "add etcd-without-tls to the setting Ccr:AcceptedRisks")]
    [InlineData(""" "Cluster": "http://db1", "Ccr": { "AcceptedRisks": ["no-tls"] } """, 2, "unknown entry 'no-tls'")]
    [InlineData(""" "Cluster": "https://db1,http://localhost" """, 0, "https://db1:2379")]
    [InlineData(""" "Cluster": "" """, 0, "has no etcd")]
    [InlineData(""" "Cluster": { "Etcd": "", "Name": "shop" } """, 2, "has no etcd")]
    [InlineData(""" "Cluster": { "Etcd": [] } """, 0, "has no etcd")]
    [InlineData(""" "Cluster": { "Etcd": null } """, 0, "has no etcd")]
    [InlineData(""" "Cluster": null, "Manager": { "ActionTimeoutMs": null } """, 0, "ActionTimeoutMs = 60000")]
    [InlineData(""" "Host": 7400 """, 2, "write a host name")]
    public async Task A_file_is_read_as_meant_or_rejected(string json, int code, string expected) =>
        Assert.Contains(expected, await CheckAsync(json, code));

    [Fact]
    public void An_applications_null_keeps_the_default()
    {
        const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        IConfiguration typed =
            new ConfigurationBuilder().AddInMemoryCollection([new("Ccr:RecoveryTimeoutMs", null)]).Build();
        using ServiceProvider services =
            new ServiceCollection().AddCcr(ccr => ccr.UseConfiguration(typed)).BuildServiceProvider();

        Assert.Equal(20_000, "Setup.Settings.RecoveryTimeoutMs".Split('.').Aggregate(
            (object)services.GetRequiredService<CcrRuntime>(),
            (owner, name) => owner.GetType().GetProperty(name, Any)!.GetValue(owner)!));
    }

    [Theory]
    [InlineData("Ccr:Cluster=false", null)]
    [InlineData("Other=1", "7400")]
    public void An_applications_cluster_is_no_number_or_switch(string setting, string? inCode)
    {
        IConfiguration typed = new ConfigurationBuilder().AddCommandLine([setting]).Build();
        using ServiceProvider services = new ServiceCollection()
            .AddCcr(ccr => ccr.UseConfiguration(typed).UseCluster(inCode)).BuildServiceProvider();

        Assert.Contains("single word", Assert.ThrowsAny<Exception>(services.GetService<CcrRuntime>).Message);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("ccr-node --node a --data d --check-config --cluster shop --accepted-risks etcd-without-tls", "A=1")]
    [InlineData(
        "ccr-manager --node a --data d --check-config --cluster shop", "CCR_CCR__ACCEPTEDRISKS=etcd-without-tls")]
    [InlineData(
        "ccr-location --node a --data d --check-config --Ccr:AcceptedRisks etcd-without-tls", "CCR_CLUSTER=shop")]
    [InlineData("ccrctl cluster --cluster shop --config node.json", "A=1")]
    [InlineData("ccrctl cluster --config node.json", "CCR_CLUSTER=shop")]
    public async Task A_single_word_as_the_cluster_gets_a_warning(string command, string variable)
    {
        // The missing file stops ccrctl before it looks that host up.
        await File.WriteAllTextAsync(_scenario.PathOf("node.json"), """{ "Cluster": { "CaFile": "missing" } }""");
        RunningProgram program = _scenario.Start(command.Split(' '), variable);

        Assert.Equal(command.StartsWith("ccrctl", StringComparison.Ordinal) ? 2 : 0, await program.ExitCodeAsync());
        Assert.Contains("https://HOST:2379/NAME", program.Output);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("localhost")]
    [InlineData("etcd")]
    [InlineData("shop-etcd1")]
    [InlineData("etcd:2379")]
    [InlineData("etcd/shop")]
    [InlineData("etcd1,etcd2")]
    [InlineData("etcd.example")]
    public async Task A_cluster_that_is_clearly_an_address_is_accepted(string value)
    {
        RunningProgram node = _scenario.Start(
            $"ccr-node --node a --data d --check-config --cluster {value} --accepted-risks etcd-without-tls"
                .Split(' '));

        Assert.True(await node.ExitCodeAsync() == 0, node.Output);
    }

    [Fact]
    public async Task A_partners_lists_are_split_and_trimmed() => Assert.Contains(
        "Servers = bank.a, bank.b, bank.c\n",
        await CheckAsync(
            Partners(""" "bank": { "Title": "1.2", "Address": "[::1]:1", "Servers": ["bank.a,bank.b", " bank.c "] }"""),
            0));

    [Fact]
    [Needs("Linux")]
    public async Task A_huge_title_or_key_names_the_limit()
    {
        string title = string.Join('.', Enumerable.Repeat(1, 400_000));

        string printed = await CheckAsync(Partners($$""" "b": { "Title": "{{title}}", "Address": "[::1]:1" } """), 2);

        Assert.Contains("the limit", printed);
        Assert.InRange(printed.Length, 1, 1_000);
        Assert.Contains("the limit", await CheckAsync($"\"{title.Replace('.', ':')}\": 1", 2));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_file_with_thousands_of_partners_is_checked() => Assert.Contains(
        "p2400:Title = 1.2.2400",
        await CheckAsync(
            Partners(string.Join(',', Enumerable.Range(1, 2_400)
                .Select(n => $$""" "p{{n}}": { "Title": "1.2.{{n}}", "Address": "[::1]:1" } """))),
            0));

    [Fact]
    [Needs("Linux")]
    public async Task Huge_files_name_their_limit()
    {
        Huge("ca.pem");
        Assert.Contains(
            "the limit", await CheckAsync(""" "Cluster": { "Etcd": "https://[::1]:1", "CaFile": "ca.pem" } """, 2));

        Huge("d/cluster.json");
        RunningProgram command = _scenario.Start(["ccrctl", "--data", "d", "cluster"]);
        Assert.NotEqual(0, await command.ExitCodeAsync());
        Assert.Contains("the limit", command.Output);

        Artemis.GroupFolder group = new(_scenario.PathOf("groups"), "g");
        Huge(Path.Combine(group.Root, "group.json"));
        Assert.Contains("the limit", Assert.Throws<IOException>(() => Artemis.GroupSettings.Read(group)).Message);

        void Huge(string name)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_scenario.PathOf(name))!);
            using FileStream sparse = File.Create(_scenario.PathOf(name));
            sparse.SetLength(100 << 20);
        }
    }

    private static string Partners(string entries) => $$""" "Manager": { "Partners": { {{entries}} } } """;

    private async Task<string> CheckAsync(string json, int code)
    {
        await File.WriteAllTextAsync(_scenario.PathOf("node.json"), $$"""{ "Node": "a", "Data": "d", {{json}} }""");
        RunningProgram node = _scenario.Start(["ccr-node", "--config", "node.json", "--check-config"]);
        Assert.True(await node.ExitCodeAsync() == code, node.Output);
        return node.Output;
    }
}
