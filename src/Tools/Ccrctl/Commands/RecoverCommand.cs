using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl recover [ID], and ccrctl recover --store.</summary>
internal static class RecoverCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string?> id = new("ID")
        {
            Description = "only this transaction, as list prints it",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> discard = new("--discard")
        {
            Description = "with --store: delete the slots instead, as in a clone",
        };
        Command command = new("recover", "Retry recovery now; with --store, recover the slots that wait (asks twice)")
        {
            id, discard,
        };
        (StoreOptions store, Confirmation confirmation) = (new(context), new());
        store.AddTo(command);
        confirmation.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            bool hasOwnOption = Array.Exists([discard, confirmation.Yes, confirmation.IKnow], parse.GetValue);
            StoreRequest? request = store.Of(parse);
            if (request is null ? hasOwnOption : parse.GetValue(id) is not null)
            {
                throw new CommandFailedException(ExitCodes.Usage, request is null
                    ? $"These options need {StoreOptions.Name}."
                    : "A store recovers whole slots, and takes no transaction ID. For a node, pass --data.");
            }

            if (request is not null)
            {
                return await new StoreRecovery(request, parse.GetValue(discard)).RunAsync(
                    (risk, subject, verb) => confirmation.Require(parse, context.Terminal, risk, subject, verb),
                    cancellation);
            }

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
