using Ccr.Protocol.Ber;

namespace Ccr.Osi.Tests;

/// <summary>The bytes of the mapping, and seeded properties of the parsers.</summary>
public sealed class LayerTests
{
    [Fact]
    public void Each_APDU_has_its_session_service()
    {
        AssociationPair pair = new AssociationPair(new OsiTarget(Tokyo, IsNode: false)).Accept();
        pair.Transcript.Clear();
        pair.Down(BeginOf(7)).Up(new BeginRc()).Down(new PrepareRi()).Up(new ReadyRi()).Down(new CommitRi())
            .Up(new CommitRc()).Down(BeginOf(7)).Down(new RollbackRi()).Up(new RollbackRc());

        const string Begin = "61143012020103A00D" + HandwrittenCaller.BeginApdu, Short = "61093007020103A002";
        Assert.Equal(
            [
                $"0100311E0F01032A0131C116{Begin}", $"020032102A01312E0B{Short}A200",
                $"2100{Short}A300", $"2100{Short}A400",
                $"010031130F01022A0132C10B{Short}A500", $"020032102A01322E0B{Short}A600",
                $"0100311E0F01032A0133C116{Begin}",
                $"010035181A01001B01012A0134C10D300B{Short}A700", $"020022151A01002A0134C10D300B{Short}A800",
            ],
            pair.Transcript.Select(one => Convert.ToHexString(one.Bytes.AsSpan(7))));
    }

    [Fact]
    public void User_data_of_any_size_survives_any_cutting_of_the_stream()
    {
        Random random = TestSeed.Random(1);
        AssociationPair pair = new AssociationPair().Accept();
        for (int i = 0; i < 400; i++)
        {
            byte[] data = new byte[i < 300 ? i : random.Next(65_000)];
            random.NextBytes(data);
            BeginRi begin = BeginOf(i) with { User = new(new External(5, ExternalEncoding.OctetAligned, data)) };
            pair.Superior.Send(begin);
            List<OsiEvent> events = [];
            foreach (byte[] part in pair.Superior.TakeOutput().Chunk(1 + random.Next(1 << random.Next(13))))
            {
                pair.Subordinate.Receive(part, events);
            }

            Assert.Equal([new ApduReceived(begin, IsFirst: true)], events);
            pair.Up(Unchanged);
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public void Damaged_streams_never_throw_and_get_only_well_formed_answers()
    {
        Random random = TestSeed.Random(2);
        List<(bool IsDown, byte[] Bytes)> transcript = AssociationPair.Conversation().Transcript;
        HashSet<EndKind?> ends = [];
        for (int i = 0; i < 6_000; i++)
        {
            bool isDown = i % 2 == 0;
            OsiAssociation end = isDown ? OsiAssociation.Responder(OsiIdentifiers.Default, Tokyo)
                : OsiAssociation.Initiator(OsiIdentifiers.Default, Bank, new(Tokyo, true), new());
            byte[][] parts = [.. transcript.Where(one => one.IsDown == isDown).Select(one => one.Bytes.ToArray())];
            byte[] damaged = parts[random.Next(random.Next(2) == 0 ? 3 : parts.Length)];
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            foreach (byte[] part in parts)
            {
                end.Receive(part, []);
                end.Accept(new InitializeRc());
            }

            ends.Add(end.End?.Kind);
            Assert.NotEmpty(Describe(damaged));
            Assert.All(OsiDecoder.Decode(end.TakeOutput()), unit => Assert.Null(unit.Error));
        }

        Assert.Superset(new HashSet<EndKind?> { EndKind.Failed, EndKind.Refused }, ends);
    }

    [Fact]
    public void Object_identifiers_agree_with_the_encoder_of_the_runtime()
    {
        Random random = TestSeed.Random(3);
        for (int i = 0; i < 500; i++)
        {
            string dotted = string.Join('.', [
                i % 3, random.Next(i % 3 == 2 ? 5_000 : 40),
                .. Enumerable.Range(0, i % 9).Select(_ => random.NextInt64() >> random.Next(63))]);
            System.Formats.Asn1.AsnWriter theirs = new(System.Formats.Asn1.AsnEncodingRules.DER);
            theirs.WriteObjectIdentifier(dotted);
            BerWriter ours = new();
            ObjectId.Parse(dotted)!.Value.Write(ours);
            Assert.Equal(theirs.Encode(), ours.Written.ToArray());
            Assert.Equal(dotted, ObjectId.Parse(dotted).ToString());
        }
    }

    [Theory]
    [InlineData("1.2.3", "300", "1.2.3.300")]
    [InlineData(" c = JP, o=Bank ", "CN=ledger", "C=JP,O=Bank,CN=ledger")]
    public void A_qualifier_is_the_last_part_of_the_title(string apTitle, string qualifier, string whole)
    {
        EntityTitle title = EntityTitle.Parse(apTitle, qualifier)!;
        Assert.Equal(EntityTitle.Parse(whole, "")!.Whole, title.Whole);
        Assert.Equal(title.Whole, EntityTitle.Parse(title.ToString(), "")!.Whole);
    }

    [Fact]
    public void Profile_data_gets_the_context_number_that_the_initiator_chose()
    {
        ContextSet contexts = new(OsiIdentifiers.Default);
        contexts.Define([new ContextProposal(9, OsiIdentifiers.Default.NameOf(Syntax.Profile), true)]);
        RollbackRi apdu = new() { User = UserData.Of(new RefusalData(Refusal.None)) };

        Assert.Equal(9, Assert.Single(contexts.ToWire(apdu).User.Values).IndirectReference);
        Assert.Equal(apdu, contexts.FromWire(contexts.ToWire(apdu)));
        Assert.False(contexts.FromWire(apdu).User.IsPresent);
    }

    [Fact]
    public void An_APDU_that_is_too_large_for_its_SPDU_aborts_with_the_limit()
    {
        AssociationPair pair = new AssociationPair().Accept();
        External large = new(5, ExternalEncoding.OctetAligned, new byte[70_000]);
        pair.Superior.Send(BeginOf(1) with { User = new(large) });
        Assert.Contains("the limit is 65500", pair.Settle().Subordinate.End!.Why.Text);
    }

    [Fact]
    public void A_commit_is_not_confirmed_with_the_serial_number_of_its_begin()
    {
        AssociationPair pair = new AssociationPair().Accept().Down(BeginOf(1)).Up(new ReadyRi()).Down(new CommitRi());
        List<OsiEvent> events = [];
        pair.Superior.Receive(new HandwrittenCaller().Tsdu("020032102A01312E0B61093007020103A002A600"), events);
        Assert.Empty(events);
        Assert.Contains("wrong serial number", pair.Superior.End!.Why.Text);
    }
}
