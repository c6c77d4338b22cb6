namespace Ccr.Osi.Tests;

/// <summary>Independent codecs of presentation and ACSE, from npm.</summary>
[Trait("Category", "Long")]
public sealed class WildboarTests
{
    private const string Context = OsiIdentifiers.DefaultArc + ".1";

    private static readonly Dictionary<SpduKind, string> Types = new()
    {
        [SpduKind.Connect] = "CP-type",
        [SpduKind.Accept] = "CPA-PPDU",
        [SpduKind.Refuse] = "CPR-PPDU",
        [SpduKind.Resynchronize] = "RS-PPDU",
        [SpduKind.ResynchronizeAck] = "RSA-PPDU",
        [SpduKind.Finish] = "User-data",
        [SpduKind.Disconnect] = "User-data",
        [SpduKind.Abort] = "Abort-type",
    };

    [Fact]
    [Needs("npm")]
    public async Task They_decode_every_kind_of_PDU_and_a_node_accepts_their_AARQ()
    {
        using Workspace workspace = new();
        string source = Path.Combine(ThisBuild.RepositoryRoot, "tests/Suites/Manager/Osi/wildboar");
        Array.ForEach(Directory.GetFiles(source), file => File.Copy(file, workspace.PathOf(Path.GetFileName(file))));
        await workspace.RunAsync(["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]);

        string output = await workspace.RunAsync(["node", "codec.js", .. Associations().SelectMany(PpdusOf)]);
        Assert.Equal(
            [
                $"CP-type aarq {Context}", $"CPA-PPDU aare {Context} 0", "RS-PPDU [16] [7]", "RSA-PPDU [16] [8]",
                "User-data rlrq", "User-data rlre", $"CPR-PPDU aare {Context} 7", "CPR-PPDU reason 2",
                "Abort-type abrt", "Abort-type reason 6", $"CPR-PPDU aare {Context} 2",
            ],
            output.Trim().Split('\n').Distinct());

        string aarq = await workspace.RunAsync(["node", "codec.js", "aarq", OsiIdentifiers.DefaultArc]);
        await using TestNode node = await TestNode.StartAsync();
        await using TestPartner partner = await InputTests.CallAsync(node, new() { Aarq = aarq.Trim() });
        Assert.Contains("accepted", await partner.ReadUntilAsync("AARE"));
    }

    private static IEnumerable<AssociationPair> Associations()
    {
        yield return AssociationPair.Conversation();
        yield return new AssociationPair(new OsiTarget(Bank, IsNode: false) { PresentationSelector = [1] }, Tokyo);
        Action<AssociationPair>[] endings =
        [
            pair => pair.Subordinate.Refuse(PresentationRefusal.LocalLimitExceeded, "Too many."),
            pair => pair.Accept().Superior.Fail("Out of turn."),
            pair => pair.Accept().Subordinate.Receive(new HandwrittenCaller().TypedData("BD00"), []),
            pair => pair.Subordinate.Refuse(AcseDiagnostic.NoCommonAcseVersion, "Another version."),
        ];
        foreach (Action<AssociationPair> end in endings)
        {
            foreach (bool isNode in new[] { true, false })
            {
                AssociationPair pair = new(new(Tokyo, isNode), EntityTitle.Parse("O=Bank", "CN=a"), isControl: isNode);
                end(pair);
                yield return pair.Settle();
            }
        }
    }

    private static List<string> PpdusOf(AssociationPair pair)
    {
        List<string> ppdus = [];
        TpktReader reader = new();
        for (ReadOnlySpan<byte> rest = pair.Stream; reader.TryRead(ref rest, out TpduKind kind, out var tsdu);)
        {
            if (kind == TpduKind.Data && Spdu.Read(tsdu) is var spdu && Types.TryGetValue(spdu.Kind, out string? type))
            {
                ppdus.Add($"{type}={Convert.ToHexString(spdu.UserData)}");
            }
        }

        return ppdus;
    }
}
