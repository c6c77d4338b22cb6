using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl rollback ID, and ccrctl rollbacks.</summary>
internal static class RollbackCommands
{
    /// <summary>It asks for no confirmation, because it can never make participants disagree.</summary>
    public static Command Rollback(CommandContext context)
    {
        Argument<string> id = CommandContext.ActionArgument();
        Command command = new("rollback", "Roll back an open transaction that has not voted at this node") { id };
        command.SetAction(async (parse, cancellation) =>
        {
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            string text =
                await manager.RollBackAsync(CommandContext.ActionOf(parse, id, manager.Identity.Node), cancellation);
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject { ["accomplished"] = text });
            }
            else
            {
                context.Terminal.Line(text);
            }

            return ExitCodes.Done;
        });
        return command;
    }

    public static Command Rollbacks(CommandContext context)
    {
        Command command = new("rollbacks", "List the node's rollbacks of the last hour, grouped by reason");
        command.SetAction(async (parse, cancellation) =>
        {
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            IReadOnlyList<RollbackGroup> groups = (await manager.RollbacksAsync(cancellation)).Groups;
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject { ["rollbacks"] = JsonForms.Array(groups, ToJson) });
            }
            else
            {
                context.Terminal.Table(
                    ["count", "first", "last", "transaction", "code", "reason"], groups.Select(Cells),
                    "No transaction was rolled back in the last hour.", details: ["first", "code"]);
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static string[] Cells(RollbackGroup group) =>
    [
        $"{group.Count}", $"{Words.Age(group.FirstAgoMs)} ago", $"{Words.Age(group.LastAgoMs)} ago",
        group.Last.ToString(), CodeOf(group), group.Why.Text,
    ];

    private static JsonObject ToJson(RollbackGroup group) => new()
    {
        ["count"] = group.Count,
        ["firstAgoMs"] = group.FirstAgoMs,
        ["lastAgoMs"] = group.LastAgoMs,
        ["action"] = group.Last.ToString(),
        ["code"] = CodeOf(group),
        ["reason"] = group.Why.Text,
    };

    private static string CodeOf(RollbackGroup group) =>
        JsonNamingPolicy.KebabCaseLower.ConvertName(group.Why.Code.ToString());
}
