using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl peer retire.</summary>
internal static class PeerCommands
{
    public static Command Create(CommandContext context)
    {
        Argument<string> name = new("NAME") { Description = "the other node, as status prints it" };
        Command retire = new("retire", "Forget a node that will not come back, and reject its log") { name };
        retire.SetAction(async (parse, cancellation) =>
        {
            string typed = parse.GetRequiredValue(name);
            if (!NodeName.TryParse(typed.ToLowerInvariant(), out NodeName node))
            {
                throw new CommandFailedException(ExitCodes.Usage, $"'{typed}' is not a node's name: see status.");
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            string done = await manager.RetireAsync(node, cancellation);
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
        return new Command("peer", "Manage the other nodes that this node knows")
        {
            retire, GoneCommands.Peer(context),
        };
    }
}
