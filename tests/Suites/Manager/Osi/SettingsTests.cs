using System.Formats.Asn1;
using Ccr.CcrManager;
using Ccr.Demo;

namespace Ccr.Osi.Tests;

/// <summary>The settings of the OSI stack, as people write them.</summary>
public sealed class SettingsTests : IDisposable
{
    private static readonly Dictionary<string, Action<CcrManagerOptions>> Mistakes = new()
    {
        ["without certificates"] = options => options.Listen = "127.0.0.1:0,osi:0.0.0.0:102",
        ["too many listen addresses"] = options => options.Listen = "osi:127.0.0.1:1,osi:127.0.0.1:2",
        ["not an object identifier"] = options => options.OsiArc = "1.40.x",
        ["OsiAssociationsMax is 0"] = options => options.OsiAssociationsMax = 0,
        ["not an AE-title"] = options => options.Partners["bank"].Qualifier = "CN=ledger",
        ["which a node or another partner has"] = options => options.Partners["bank"].Title = "CN=tokyo",
        ["bank:Address is ''"] = options => options.Partners["bank"].Address = "",
        ["SessionSelector is 'CCR'"] = options => options.Partners["bank"].SessionSelector = "CCR",
        ["not a valid name for a partner"] = options => options.Peers["bank"] = "127.0.0.1:1",
        ["An embedded manager"] = options => options.IsEmbedded = true,
    };

    private readonly Workspace _workspace = new();

    public static TheoryData<string> Messages => [.. Mistakes.Keys];

    public void Dispose() => _workspace.Dispose();

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_mistake_is_named(string message)
    {
        CcrManagerOptions options = new() { Node = "tokyo", Data = _workspace.PathOf("data") };
        options.Partners["bank"] = new PartnerOptions { Title = BankTitle, Address = "osi:[::1]:102" };
        Mistakes[message](options);
        Assert.Contains(message, Assert.Single(new CcrManagerOptionsValidator().Validate(null, options).Failures!));
    }

    [Theory]
    [InlineData("O=\"Bank, Ltd\", CN=a", "Bank, Ltd")]
    [InlineData(@" O = Bank\, Ltd ,CN=a", "Bank, Ltd")]
    [InlineData(@"O=Z\C3\BCrich\2C\ ,CN=a", "Z\u00FCrich, ")]
    [InlineData(@"O=a\\,CN=a", @"a\")]
    public void A_title_may_have_quotes_and_escapes(string title, string organization)
    {
        AsnReader name = new AsnReader(EntityTitle.Parse(title, "")!.ApTitle, AsnEncodingRules.BER).ReadSequence();
        foreach (string expected in (string[])[organization, "a"])
        {
            AsnReader attribute = name.ReadSetOf().ReadSequence();
            attribute.ReadObjectIdentifier();
            Assert.Equal(expected, attribute.ReadCharacterString(UniversalTagNumber.UTF8String));
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_example_of_the_manual_is_read()
    {
        string page = await File.ReadAllTextAsync(Path.Combine(ThisBuild.RepositoryRoot, "docs/nodes/osi.md"));
        string settings = await CheckAsync(page.Split("```json")[1].Split("```")[0], 0);
        Assert.Contains("Manager:Listen = 127.0.0.1:7401,osi:127.0.0.1:7102", settings);
        Assert.Contains("Manager:Partners:bank:Begins = tokyo.files", settings);
        Assert.Contains("Manager:Partners:bank:TimeoutMs = 30000", settings);
    }

    [Fact]
    public async Task The_option_listen_may_be_repeated()
    {
        string settings = await CheckAsync(
            "{}", 0, "--listen", "osi:127.0.0.1:2", "--listen", "127.0.0.1:1", "--peer", "osaka=OSI://localhost:3");
        Assert.Contains("Manager:Listen = 127.0.0.1:1,osi:127.0.0.1:2", settings);
        Assert.Contains("Manager:Peers:osaka = osi:localhost:3", settings);
    }

    [Fact]
    [Needs("Linux")]
    public async Task A_misspelled_setting_of_a_partner_stops_the_start() => Assert.Contains("Begins", await CheckAsync(
        """{ "Manager": { "Partners": { "bank": { "Title": "1.2", "Address": "a:1", "Begin": ["x"] } } } }""", 2));

    private async Task<string> CheckAsync(string json, int exitCode, params string[] arguments)
    {
        await File.WriteAllTextAsync(_workspace.PathOf("node.json"), json);
        string[] common = ["--config", "node.json", "--node", "tokyo", "--data", "data", "--check-config"];
        return await _workspace.RunAsync([.. ServiceProcess.CommandOf("manager"), .. common, .. arguments], exitCode);
    }
}
