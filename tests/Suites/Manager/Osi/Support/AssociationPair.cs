namespace Ccr.Osi.Tests;

/// <summary>Both ends of an association in memory. Bytes move only when the test says so.</summary>
internal sealed class AssociationPair
{
    private const CcrRequirements Units = CcrRequirements.StaticCommitment | CcrRequirements.NochangeCompletion;

    /// <summary>Runs up to the A-ASSOCIATE indication.</summary>
    public AssociationPair(OsiTarget? target = null, EntityTitle? caller = null, bool isControl = false)
    {
        Superior = OsiAssociation.Initiator(
            OsiIdentifiers.Default, caller ?? Bank, target ?? new OsiTarget(Tokyo, IsNode: true),
            isControl ? null : new InitializeRi(Requirements: Units));
        Settle();
    }

    public OsiAssociation Superior { get; }

    public OsiAssociation Subordinate { get; } = OsiAssociation.Responder(OsiIdentifiers.Default, Tokyo);

    /// <summary>Everything that was delivered, in order.</summary>
    public List<(bool IsDown, byte[] Bytes)> Transcript { get; } = [];

    public byte[] Stream => [.. Transcript.SelectMany(one => one.Bytes)];

    /// <summary>An open association with an active branch.</summary>
    public static AssociationPair Active() => new AssociationPair().Accept().Down(BeginOf(1)).Up(new BeginRc());

    /// <summary>Uses every APDU that a node sends, and releases.</summary>
    public static AssociationPair Conversation()
    {
        RecoverRi recover = RecoverOf(BeginOf(1), Bank, RecoveryState.Commit);
        AssociationPair pair = Active().Down(new PrepareRi()).Up(new ReadyRi()).Down(new CommitRi()).Up(new CommitRc())
            .Down(BeginOf(2)).Down(new RollbackRi()).Up(new RollbackRc())
            .Down(BeginOf(3)).Up(new RollbackRi()).Down(new RollbackRc())
            .Down(BeginOf(4)).Up(Unchanged)
            .Down(recover).Up(AnswerTo(recover, RecoveryState.Done));
        pair.Superior.Release();
        return pair.Settle();
    }

    public AssociationPair Accept()
    {
        Subordinate.Accept(new InitializeRc(Requirements: Units));
        return Settle();
    }

    /// <summary>Sends an APDU to the subordinate, with a new log position, and checks that it arrives.</summary>
    public AssociationPair Down(Apdu apdu) => Pass(Superior, apdu);

    /// <summary>The same to the superior.</summary>
    public AssociationPair Up(Apdu apdu) => Pass(Subordinate, apdu);

    /// <summary>Delivers what one end has sent, and returns the other end's events.</summary>
    public List<OsiEvent> Deliver(OsiAssociation from)
    {
        List<OsiEvent> events = [];
        if (from.TakeOutput() is [_, ..] bytes)
        {
            Transcript.Add((from == Superior, bytes));
            (from == Superior ? Subordinate : Superior).Receive(bytes, events);
        }

        return events;
    }

    public Apdu[] DeliverApdus(OsiAssociation from) => [.. Deliver(from).OfType<ApduReceived>().Select(e => e.Apdu)];

    public AssociationPair Settle()
    {
        while (Superior.Output.Length + Subordinate.Output.Length > 0)
        {
            Deliver(Superior);
            Deliver(Subordinate);
        }

        return this;
    }

    /// <summary>Checks that both ends are idle and agree on serial numbers, by committing another branch.</summary>
    public void AssertReusable() =>
        Down(BeginOf(99)).Down(new PrepareRi()).Up(new ReadyRi()).Down(new CommitRi()).Up(new CommitRc());

    private AssociationPair Pass(OsiAssociation from, Apdu apdu)
    {
        from.Send(apdu, Transcript.Count);
        Assert.Equal([apdu], DeliverApdus(from));
        return this;
    }
}
