using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl node promises: what the file Server of a stopped node has promised, and the operator's word on it where the
/// log that it was promised to is lost.
/// </summary>
internal static class PromisesCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string?> id = new("ID")
        {
            Description = "the transaction to finish, as the list shows it: tokyo:3.42",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> commit = new("--commit") { Description = "commit it here: it has committed elsewhere" };
        Option<bool> rollback = new("--rollback") { Description = "roll it back here: it has not committed anywhere" };
        Confirmation confirmation = new();
        Command command = new(
            "promises", "List the prepared transactions of a stopped node's file Server, or finish one manually if the "
                + "log is lost")
        {
            id, commit, rollback,
        };
        confirmation.AddTo(command);
        command.Validators.Add(result =>
        {
            bool decides = result.GetValue(commit) || result.GetValue(rollback);
            if (result.GetValue(id) is null ? decides : result.GetValue(commit) == result.GetValue(rollback))
            {
                result.AddError("Specify a transaction ID and either --commit or --rollback, or no arguments for the "
                    + "list.");
            }
        });
        command.SetAction(async (parse, cancellation) =>
        {
            try
            {
                using FilePromises promises = await FilePromises.OpenAsync(
                    context.Node(parse), new DelegateLogger(context.Terminal.Error.WriteLine), cancellation);
                return parse.GetValue(id) is { } one
                    ? await EndAsync(context, parse, promises, one, parse.GetValue(commit), confirmation)
                    : List(context, parse, promises);
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCodes.Refused, failed.Message);
            }
        });
        return command;
    }

    private static int List(CommandContext context, ParseResult parse, FilePromises promises)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonArray([.. promises.All.Select(one => new JsonObject
            {
                ["action"] = one.Action.ToString(),
                ["promisedTo"] = JsonForms.Of(one.Promised),
            })]));
        }
        else
        {
            context.Terminal.Table(
                ["transaction", "prepared for"],
                promises.All.Select(one => new[] { one.Action.ToString(), one.Promised.ToString() }),
                "The file Server of this node has no prepared transaction.");
        }

        return ExitCodes.Done;
    }

    private static async Task<int> EndAsync(
        CommandContext context, ParseResult parse, FilePromises promises, string text, bool commits,
        Confirmation confirmation)
    {
        FoundBranch promised = promises.All.FirstOrDefault(one => one.Action.ToString() == text)
            ?? throw new CommandFailedException(
                ExitCodes.Refused, $"The file Server has no prepared transaction '{text}': write the ID as the list "
                    + "shows it.");
        confirmation.Require(
            parse, context.Terminal,
            $"The files of {promised.Action} were prepared for {promised.Promised}. Continue only if that log is lost. "
            + "If the transaction has a different outcome elsewhere, the data becomes inconsistent, and is not "
            + "repaired automatically.",
            text, commits ? "commit" : "rollback");
        await promises.EndAsync(promised.Action, commits);
        context.Terminal.Output.WriteLine(
            $"{promised.Action} is {(commits ? "committed" : "rolled back")} here.");
        return ExitCodes.Done;
    }
}
