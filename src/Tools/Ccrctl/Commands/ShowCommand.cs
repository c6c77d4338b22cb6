using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl show ID.</summary>
internal static class ShowCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string> id = CommandContext.ActionArgument();
        Command command = new("show", "Show a transaction with its branches and its outcome") { id };
        StoreOptions store = new(context);
        store.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            await using ManagerChoice manager = await ManagerChoice.OfAsync(context, store, parse, cancellation);
            AtomicActionId action = manager.ChooseFor(parse.GetRequiredValue(id));
            if (manager.Local is null)
            {
                StoredAction[] stored =
                    [.. manager.Slots.SelectMany(slot => slot.Unfinished).Where(one => one.Action.Equals(action))];
                Print(context.Terminal, stored, context.WantsJson(parse));
                return stored.Any(one => one.Damages.Count > 0) ? ExitCodes.Damage : ExitCodes.Done;
            }

            Actions found = await manager.Local.ActionsAsync(action, false, 1000, cancellation);
            if (found.Items.Count == 0)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"Node {manager.Node} has no record of {action}: it took no part, has forgotten it, or a "
                    + "database decides it. See 'ccrctl orphans'.");
            }

            OpenDetails details = await OpenDetails.OfAsync(manager.Local, found, cancellation);
            if (context.WantsJson(parse))
            {
                JsonArray items = JsonForms.Array(found.Items, one =>
                {
                    JsonObject json = details.ToJson(one);
                    json["notes"] = details.NotesToJson();
                    return json;
                });
                context.Terminal.Json(items.Count == 1 ? items[0]!.DeepClone() : items);
            }
            else
            {
                foreach (ActionStatus status in found.Items)
                {
                    Print(context.Terminal, status, details);
                }

                details.Remark(context.Terminal);
            }

            return found.Items.Any(a => a.Damages.Count > 0) ? ExitCodes.Damage : ExitCodes.Done;
        });
        return command;
    }

    private static void Print(Terminal terminal, StoredAction[] records, bool asJson)
    {
        if (asJson)
        {
            terminal.Json(new JsonObject { ["actions"] = JsonForms.Array(records, one => one.ToJson()) });
            return;
        }

        foreach (StoredAction one in records)
        {
            terminal.Line($"transaction {one.Action}");
            terminal.Line($"slot     {one.Slot}");
            (string Name, string? Text)[] facts =
            [
                ("superior", one.Superior is { } superior ? $"{superior}, branch {one.Branch}" : null),
                ("outcome", Words.Of(one.Outcome)),
                ("time", one.Time),
                ("note", one.Damages.Count == 0 ? one.Note : null),
                .. one.Damages.Select(damage => ("DAMAGE", (string?)Words.Of(damage))),
                .. one.Branches.Select(below => ("branch", (string?)$"{below.Branch} to {below.To}")),
            ];
            foreach ((string name, string? text) in facts.Where(fact => !string.IsNullOrEmpty(fact.Text)))
            {
                terminal.Line($"{name,-8} {text}");
            }
        }
    }

    private static void Print(Terminal terminal, ActionStatus action, OpenDetails details)
    {
        terminal.Line($"transaction {action.Action}");
        if (action.Superior is NodeName superior)
        {
            terminal.Line($"superior {superior}, branch {action.Branch}");
        }

        terminal.Line($"state    {StateWords.Of(action.State)}, since {Words.Age(action.AgeMs)}");
        terminal.Line($"outcome  {Words.Of(action.Outcome)}");
        if (action.Note.Length > 0)
        {
            terminal.Line($"note     {action.Note}");
        }

        details.Print(terminal, action);
        foreach (Damage damage in action.Damages)
        {
            terminal.Line($"DAMAGE   {Words.Of(damage)}");
        }

        terminal.Table(
            ["branch", "to", "state"],
            action.Branches.Select(b => new[] { b.Branch.ToString(), b.To, StateWords.Of(b.State) }),
            "No branches below.");
    }
}
