using static Ccr.Osi.Tests.HandwrittenCaller;

namespace Ccr.Osi.Tests;

/// <summary>What a node accepts, refuses and aborts, with PDUs that its own encoders did not write.</summary>
public sealed class InputTests(InputTests.SharedNode shared) : IClassFixture<InputTests.SharedNode>
{
    private static readonly HandwrittenCaller Usual = new();

    private static readonly Dictionary<string, HandwrittenCaller> Legal = new()
    {
        ["no called title, no data separation"] = Usual,
        ["a called title"] = new() { Called = "A212" + Convert.ToHexString(Tokyo.ApTitle) },
        ["more functional units"] = new() { Units = "17FF" },
        ["indefinite and long lengths"] = new() { HasLooseLengths = true },
        ["TPDUs of 128 bytes"] = new() { TransportParameters = "C00107", SegmentBytes = 5 },
        ["class 0 as an alternative"] = new() { TransportClass = "20", TransportParameters = "C70100" },
        ["any context numbers"] = new() { AcseContext = "7FFF", CcrContext = "05" },
        ["other contexts"] = new() { OtherContexts = [("05", Arc + "02"), ("07", Arc + "04"), ("09", "2A")] },
        ["any selectors"] = new()
        {
            TransportParameters = "C10141C203000102",
            SessionParameters = "330142340143",
            PresentationParameters = "810144820145",
        },
        ["unknown parameters"] = new()
        {
            TransportParameters = "C0010BEE0101",
            SessionParameters = "7002ABCD",
            PresentationParameters = "9F6301FF",
            Calling = Usual.Calling + "9D0141",
        },
    };

    private static readonly Dictionary<string, (HandwrittenCaller Caller, string Reason)> Refusals = new()
    {
        ["application context is 1.2.3"] = (new() { ApplicationContext = "2A03" }, "ApplicationContextNotSupported"),
        ["calling title 1.2.4 is unknown"] = (new() { Calling = "A60406022A04" }, "CallingApTitleNotRecognized"),
        ["calling title (none)"] = (new() { Calling = "" }, "CallingApTitleNotRecognized"),
        ["3.1.2 is unknown"] = (new() { Calling = Usual.Calling[..^1] + "2" }, "CallingAeQualifierNotRecognized"),
        ["called title is 1.2.5"] = (new() { Called = "A20406022A05" }, "CalledApTitleNotRecognized"),
        ["session version 1"] = (new() { SessionVersion = "01" }, "VersionNotSupported"),
        ["units: Resynchronize, TypedData"] = (new() { Units = "000A" }, "ImplementationRestriction"),
        ["CCR version 2"] = (new() { Initialize = "AB0480020780" }, "NoReasonGiven"),
        ["no valid AARQ"] = (new() { Aarq = "0500" }, "UserDataNotReadable"),
        ["transport class 4"] = (new() { TransportClass = "40" }, "DisconnectRequest"),
    };

    private static readonly Dictionary<string, byte[]> Violations = new()
    {
        ["C-COMMIT-RI came out of turn"] = Usual.SyncPoint(2, CommitApdu),
        ["C-BEGIN-RI came out of turn"] = Usual.SyncPoint(2, BeginApdu),
        ["C-NOCHANGE-RI came out of turn"] = Usual.TypedData("AD00"),
        ["C-ROLLBACK-RI came in the wrong service"] = Usual.TypedData("A700"),
        ["C-PREPARE-RI came in the wrong service"] = Usual.SyncPoint(2, PrepareApdu),
        ["wrong serial number '5'"] = Usual.SyncPoint(5, CommitApdu),
        ["release within a branch"] = Usual.Finish,
        ["more than 1048576 bytes"] = Usual.Tsdu("2100" + new string('0', 2 << 20)),
        ["functional unit major synchronize"] = Usual.Tsdu("010029032A0132"),
        ["presentation context '9'"] = (Usual with { CcrContext = "09" }).TypedData(PrepareApdu),
        ["TypedData is malformed"] = Usual.TypedData("BD00"),
    };

    public static TheoryData<string> LegalNames => [.. Legal.Keys];

    public static TheoryData<string> RefusalLines => [.. Refusals.Keys];

    public static TheoryData<string> ViolationLines => [.. Violations.Keys];

    private TestNode Node => shared.Node;

    [Theory]
    [MemberData(nameof(LegalNames))]
    public async Task A_legal_variant_commits_and_releases(string name)
    {
        HandwrittenCaller caller = Legal[name];
        Node.Ledger.Outcomes.Clear();
        await using TestPartner partner = await CallAsync(Node, caller);
        string rejected = string.Concat(caller.OtherContexts.Select(_ => "Rejected, "));
        Assert.Contains($"contexts Accepted, {rejected}Accepted\n", await partner.ReadUntilAsync("accepted"));

        await partner.Write(caller.SyncPoint(1, BeginApdu, PrepareApdu)).ReadUntilAsync("session TypedData");
        await partner.Write(caller.SyncPoint(2, CommitApdu)).ReadUntilAsync("MinorSyncAck, serial number 2");
        await partner.Write(caller.Finish).ReadUntilAsync("RLRE");

        Assert.Equal(1, Node.Ledger.Commits);
        Assert.All(partner.Apdus(), apdu => Assert.False(apdu.User.IsPresent));
    }

    [Theory]
    [MemberData(nameof(RefusalLines))]
    public async Task A_refusal_has_the_reason_of_its_layer_and_a_log_line(string line)
    {
        await using TestPartner partner = await CallAsync(Node, Refusals[line].Caller);
        Assert.DoesNotContain("session Accept", await partner.ReadUntilAsync(Refusals[line].Reason));
        await Node.Manager.Log.WaitForAsync(line);
    }

    [Theory]
    [MemberData(nameof(ViolationLines))]
    public async Task A_violation_aborts_only_its_own_association(string line)
    {
        Node.Ledger.Outcomes.Clear();
        await using TestPartner other = await TestPartner.CallAsync(Node);
        await other.PrepareAsync(BeginOf(1));
        await using TestPartner partner = await CallAsync(Node, Usual);
        await partner.ReadUntilAsync("accepted");
        await partner.Write(Usual.SyncPoint(1, BeginApdu)).ReadUntilAsync("MinorSyncAck");

        await partner.Write(Violations[line]).ReadUntilAsync("session Abort");

        await Node.Manager.Log.WaitForAsync(line);
        await other.Send(new CommitRi()).ExpectAsync<CommitRc>();
        await Node.SettledAsync();
        Assert.Equal([false, true], Node.Ledger.Outcomes.Values.Order());
    }

    [Fact]
    public async Task A_connection_without_TPKT_is_closed()
    {
        await using TestPartner browser = await TestPartner.ConnectAsync(Node);
        await browser.Write("GET / HTTP/1.1\r\n"u8.ToArray()).ClosedAsync();
        await Node.Manager.Log.WaitForAsync("do not begin a TPKT");
    }

    [Fact]
    public async Task A_connection_that_does_not_associate_in_time_is_closed()
    {
        FakeTimeProvider time = new();
        await using TestNode node = new(await ManagerFixture.StartAsync(
            "tokyo", options => options.Listen = "osi:127.0.0.1:0", time));
        await using TestPartner slow = await TestPartner.ConnectAsync(node);
        await slow.Write(Usual.ConnectionRequest).ReadUntilAsync("ConnectionConfirm");

        time.Advance(TimeSpan.FromSeconds(4.9));
        Assert.DoesNotContain(node.Manager.Log.Lines(), line => line.Contains("5000 ms", StringComparison.Ordinal));
        time.Advance(TimeSpan.FromSeconds(0.4));

        await slow.ClosedAsync();
        await node.Manager.Log.WaitForAsync("within 5000 ms");
    }

    [Fact]
    public async Task An_association_past_the_limit_is_refused()
    {
        await using TestNode node = await TestNode.StartAsync(configure: options => options.OsiAssociationsMax = 1);
        await using TestPartner first = await TestPartner.CallAsync(node);
        await using TestPartner second = await CallAsync(node, Usual);

        await second.ReadUntilAsync("presentation reason LocalLimitExceeded");
        await node.Manager.Log.WaitForAsync("raise OsiAssociationsMax");
        await first.PrepareAsync(BeginOf(1));
    }

    internal static async Task<TestPartner> CallAsync(TestNode node, HandwrittenCaller caller)
    {
        TestPartner partner = await TestPartner.ConnectAsync(node);
        await partner.Write(caller.ConnectionRequest).ReadUntilAsync("transport");
        return partner.Write(caller.Connect);
    }

    /// <summary>One node for all cases.</summary>
    public sealed class SharedNode : IAsyncLifetime
    {
        internal TestNode Node { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Node = await TestNode.StartAsync();

        public async ValueTask DisposeAsync() => await Node.DisposeAsync();
    }
}
