namespace Ccr.Osi.Tests;

/// <summary>Names and APDUs that the tests share.</summary>
internal static class Samples
{
    public const string BankTitle = OsiIdentifiers.DefaultArc + ".3.1";

    public static EntityTitle Bank { get; } = EntityTitle.Parse(BankTitle, "1")!;

    public static EntityTitle Tokyo { get; } = EntityTitle.Of(NodeName.Parse("tokyo"));

    public static NochangeRi Unchanged { get; } = new(NochangeConfirmation.NotRequired);

    public static BeginRi BeginOf(int number) => new(PartyName.Sender, Suffix.OfInteger(number), Suffix.OfInteger(1));

    /// <summary>C-RECOVER-RI for a branch that <paramref name="superior"/> has begun.</summary>
    public static RecoverRi RecoverOf(BeginRi begin, EntityTitle superior, RecoveryState state) => new(
        PartyName.Of(superior.Whole!), begin.ActionSuffix, PartyName.Of(superior.Whole!), begin.BranchSuffix, state);

    public static RecoverRc AnswerTo(RecoverRi asked, RecoveryState state) =>
        new(asked.Owner, asked.ActionSuffix, asked.Initiator, asked.BranchSuffix, state);

    public static byte[] TakeOutput(this OsiAssociation association)
    {
        byte[] bytes = association.Output.Written.ToArray();
        association.Output.Reset();
        return bytes;
    }

    /// <summary>What each layer says in a stream.</summary>
    public static string Describe(IEnumerable<byte> stream) =>
        string.Join('\n', OsiDecoder.Decode([.. stream]).SelectMany(unit => unit.Layers.Append(unit.Error)));
}
