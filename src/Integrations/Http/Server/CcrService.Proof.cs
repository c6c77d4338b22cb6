using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Http;

/// <content>Whether a request comes from the transaction that it names.</content>
public sealed partial class CcrService
{
    private readonly string _key = RequestProof.NewKey();
    private RareWords? _warnings;

    /// <summary>
    /// An action's number can be guessed: who was told of the branch by a manager has the key that this service gave.
    /// </summary>
    private Refusal? Doubt(RequestContext context) => RequestProof.Holds(context, _key) ? null : Warned(new Refusal(
        RefusalCode.NotPermitted,
        context.Proof is null
            ? $"A request of {context.Action} does not prove that it belongs to it: its caller has guessed the "
                + "transaction ID."
            : $"The request claims to belong to {context.Action}, but its proof is wrong: the header "
                + $"{RequestContext.Header} was changed or forged."));

    private Refusal Warned(Refusal why)
    {
        _warnings?.Say($"{Name} rejected a request: {why.Text}");
        return why;
    }
}
