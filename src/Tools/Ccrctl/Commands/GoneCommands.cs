using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl server gone and ccrctl peer gone.</summary>
internal static class GoneCommands
{
    public static Command Server(CommandContext context) =>
        new("server", "Manage the Servers of this node") { Gone(context, isNode: false) };

    public static Command Peer(CommandContext context) => Gone(context, isNode: true);

    private static Command Gone(CommandContext context, bool isNode)
    {
        string kind = isNode ? "node" : "Server";
        Argument<string> name = new("NAME") { Description = $"the {kind}, as status or list prints it" };
        Confirmation confirmation = new();
        Command gone = new("gone", $"Declare a {kind} lost for good, and end its transactions (asks twice)") { name };
        confirmation.AddTo(gone);
        gone.SetAction(async (parse, cancellation) =>
        {
            string typed = parse.GetRequiredValue(name), lost = isNode ? typed.ToLowerInvariant() : typed;
            if (isNode
                ? !NodeName.TryParse(lost, out _)
                : Encoding.UTF8.GetByteCount(lost) is 0 or > Limits.ServerNameOctetsMax)
            {
                throw new CommandFailedException(ExitCodes.Usage, $"'{typed}' is not a {kind}'s name: see status.");
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            confirmation.Require(
                parse, context.Terminal,
                $"You are about to declare {Printable.Of(lost)} lost for good. {manager.Identity.Node} then stops "
                + "waiting for it. Each commit that it has not confirmed is recorded as heuristic damage, and is not "
                + "repaired automatically. If it returns, those commits complete, unless you have forgotten their "
                + "damage.",
                lost, "gone");
            string done = await manager.OrderAsync(
                at => new DeclareGone(at, lost, isNode, Environment.UserName), cancellation);
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject { ["accomplished"] = done });
            }
            else
            {
                context.Terminal.Line(done);
            }

            return ExitCodes.Done;
        });
        return gone;
    }
}
