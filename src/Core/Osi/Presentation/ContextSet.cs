using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <summary>The presentation contexts of one association. The initiator chooses their numbers.</summary>
internal sealed class ContextSet(OsiIdentifiers identifiers)
{
    private readonly long?[] _numbers = new long?[(int)Syntax.Link + 1];
    private List<ContextProposal> _proposals = [];

    public IEnumerable<long> Numbers => _numbers.OfType<long>();

    /// <summary>True if both of Ccr's own syntaxes are in the set.</summary>
    public bool HasExtensions => this[Syntax.Profile] is not null && this[Syntax.Link] is not null;

    public long? this[Syntax syntax] => _numbers[(int)syntax];

    /// <summary>The syntax to which <see cref="Propose"/> gives a number, if any.</summary>
    public static Syntax? UsualSyntax(long? number) => number is 1 or 3 or 5 or 7 ? (Syntax)(number / 2) : null;

    public bool Is(DataValue value, Syntax syntax) => value.Context is not null && value.Context == this[syntax];

    /// <summary>The first value of a syntax; empty if there is none.</summary>
    public byte[] Find(List<DataValue> values, Syntax syntax) => values.Find(value => Is(value, syntax)).Bytes ?? [];

    /// <summary>An initiator's numbers are odd.</summary>
    public List<ContextProposal> Propose(bool withExtensions)
    {
        Define([.. Enum.GetValues<Syntax>()
            .Where(syntax => withExtensions || syntax is Syntax.Acse or Syntax.Ccr)
            .Select(syntax => new ContextProposal((2 * (int)syntax) + 1, identifiers.NameOf(syntax), true))]);
        return _proposals;
    }

    /// <summary>Takes the first usable proposal for each known syntax.</summary>
    public void Define(List<ContextProposal> proposals)
    {
        _proposals = proposals;
        foreach (ContextProposal proposal in proposals)
        {
            if (proposal.OffersBer && identifiers.SyntaxOf(proposal.AbstractSyntax) is { } syntax)
            {
                _numbers[(int)syntax] ??= proposal.Number;
            }
        }
    }

    public void RemoveExtensions() => _numbers[(int)Syntax.Profile] = _numbers[(int)Syntax.Link] = null;

    /// <summary>The responder's answer to each proposal.</summary>
    public List<ContextResult> Results() => _proposals.ConvertAll(proposal =>
        identifiers.SyntaxOf(proposal.AbstractSyntax) is not { } syntax ? ContextResult.AbstractSyntaxNotSupported
        : !proposal.OffersBer ? ContextResult.TransferSyntaxesNotSupported
        : this[syntax] is not { } number ? ContextResult.AbstractSyntaxNotSupported
        : number == proposal.Number ? ContextResult.Accepted
        : ContextResult.LocalLimitExceeded);

    public bool AreAllAccepted(List<ContextResult> results) =>
        results.Count == _proposals.Count && results.TrueForAll(result => result == ContextResult.Accepted);

    /// <summary>Gives the core's Profile-data this association's context number, or removes it.</summary>
    public Apdu ToWire(Apdu apdu) => Renumber(apdu, ProfileUserData.DataContext, this[Syntax.Profile]);

    /// <summary>The reverse. The core must not mistake another syntax with its number for Profile-data.</summary>
    public Apdu FromWire(Apdu apdu) => Renumber(apdu, this[Syntax.Profile], ProfileUserData.DataContext);

    private static Apdu Renumber(Apdu apdu, long? from, long? to) => from == to || !apdu.User.IsPresent ? apdu
        : apdu with
        {
            User = from is not null && to is not null && apdu.User.OfContext(from.Value) is { } value
                ? new UserData(new External(to.Value, value.Encoding, value.Value))
                : UserData.None,
        };
}
