using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl recover [ID].</summary>
internal static class RecoverCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string?> id = new("ID")
        {
            Description = "only this transaction, as list prints it",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Command command = new("recover", "Retry recovery now, for all transactions or for one")
        {
            id,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            AtomicActionId? action = parse.GetValue(id) is { } text
                ? CommandContext.ActionOf(text, manager.Identity.Node)
                : null;
            string done = await manager.RecoverAsync(action, cancellation);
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
        return command;
    }
}
