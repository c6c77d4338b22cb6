using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl list.</summary>
internal static class ListCommand
{
    private const int LimitAtTerminal = 100;
    private const int LimitMax = 100_000;

    public static Command Create(CommandContext context)
    {
        Option<bool> held = new("--held")
        {
            Description = "only transactions that are in doubt, damaged or quarantined",
        };
        Option<int?> limit = new("--limit")
        {
            Description = $"the maximum number, oldest first (default: {LimitAtTerminal} at a terminal, otherwise all)",
            HelpName = "N",
        };
        Command command = new("list", "List the node's open and retained transactions") { held, limit };
        StoreOptions store = new(context);
        store.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            bool isGlance = context.Terminal.DrawsTables && !context.WantsJson(parse);
            int most = parse.GetValue(limit) ?? (isGlance ? LimitAtTerminal : LimitMax);
            if (most is < 1 or > LimitMax)
            {
                throw new CommandFailedException(
                    ExitCodes.Usage, $"--limit takes a number from 1 to {LimitMax}, and not {most}.");
            }

            if (store.Of(parse) is { } request)
            {
                return await StoreLogs.ListAsync(request, parse.GetValue(held), most, cancellation);
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            Actions actions = await manager.ActionsAsync(null, parse.GetValue(held), most, cancellation);
            OpenDetails details = await OpenDetails.OfAsync(manager, actions, cancellation);

            // A transaction that a database decides has no record here, and can hold locks all the same.
            DatabaseStates? databases =
                parse.GetValue(held) ? await DatabaseStates.OfAsync(manager, null, cancellation) : null;
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject
                {
                    ["total"] = actions.Total,
                    ["actions"] = JsonForms.Array(actions.Items, details.ToJson),
                    ["notes"] = details.NotesToJson(),
                    ["databaseProblems"] = databases is null ? null : JsonForms.Array(databases.Problems, JsonForms.Of),
                });
            }
            else
            {
                Print(context.Terminal, actions, details, databases);
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static void Print(Terminal terminal, Actions actions, OpenDetails details, DatabaseStates? databases)
    {
        string[] added = OpenDetails.ColumnsFor(terminal);
        terminal.Table(
            ["transaction", "superior", "state", "age", "outcome", "branches", "note", .. added],
            actions.Items.Select(a => new[]
            {
                a.Action.ToString(), a.Superior?.Value ?? "", StateWords.Of(a.State), Words.Age(a.AgeMs),
                Words.Of(a.Outcome), string.Join(", ", a.Branches.Select(b => b.To)),
                a.Damages.Count == 0 ? a.Note : $"DAMAGE at {a.Damages[0].Node}. {a.Note}",
            }.Concat(added is [] ? [] : details.Cells(a)).ToArray()),
            databases is null ? "No transaction is open."
                : databases.Problems.Length == 0 ? "Nothing is held."
                : "The manager holds nothing, but its databases need attention.",
            details: added is [] ? [] : ["superior", "outcome", "branches"]);
        details.Remark(terminal);
        databases?.Remark(terminal);
        if (actions.Total > actions.Items.Count)
        {
            terminal.Remark(
                $"{actions.Items.Count} of {actions.Total}, the oldest; more with --limit "
                + $"{Math.Min(actions.Total, LimitMax)}.");
        }
    }
}
