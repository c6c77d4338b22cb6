using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Messages;
using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl messages: the dead letters and the held messages of an outbox.</summary>
internal sealed class MessageCommands(CommandContext context)
{
    private const int ListedMax = 1_000;

    private readonly StoreOptions _store = new(context, "the outbox's database: a connection string or URL");
    private readonly Option<string?> _application = new("--application")
    {
        Description = "only this application's outbox",
        HelpName = "NAME",
    };

    public Command Create() => new("messages", "List, resend or discard an outbox's dead letters and held messages")
    {
        List(),
        Change("resend", "Send dead letters again, or release held messages (asks twice for those)"),
        Change("discard", "Delete dead letters or held messages (asks twice)"),
    };

    private static JsonNode JsonOf(StoredOutbox outbox) => new JsonObject
    {
        ["application"] = outbox.Application,
        ["backlog"] = outbox.Counts.Waiting,
        ["oldestAgeMs"] = outbox.Counts.OldestAgeMs,
        ["dead"] = outbox.Counts.Dead,
        ["held"] = outbox.Counts.Held,
        ["blocked"] = outbox.Counts.Blocked,
        ["unconfirmed"] = outbox.Unconfirmed,
        ["scheduled"] = outbox.Scheduled,
        ["overdueCompensations"] = outbox.Counts.Overdue,
    };

    private static JsonNode JsonOf(StuckMessage message) => new JsonObject
    {
        ["application"] = message.Application,
        ["id"] = message.Id,
        ["state"] = message.State,
        ["destination"] = message.Destination,
        ["key"] = message.Key,
        ["ageMs"] = message.AgeMs,
        ["attempts"] = message.Attempts,
        ["bytes"] = message.Bytes,
        ["error"] = message.Error,
    };

    private Command List()
    {
        Command command = new("list", "Show the backlog, and dead, held or unconfirmed messages") { _application };
        _store.AddTo(command, hasSlot: false);
        command.SetAction(async (parse, cancel) =>
        {
            await using ReadOnlyDatabase database = await ConnectAsync(parse, cancel);
            List<StoredOutbox> outboxes =
                await StoredOutbox.ReadAllAsync(database, parse.GetValue(_application), cancel);
            List<StuckMessage> messages = [];
            foreach (StoredOutbox outbox in outboxes)
            {
                messages.AddRange(await outbox.ListAsync(ListedMax, cancel));
            }

            Print(outboxes, messages, context.WantsJson(parse));
            return ExitCodes.Done;
        });
        return command;
    }

    private void Print(List<StoredOutbox> outboxes, List<StuckMessage> messages, bool wantsJson)
    {
        if (wantsJson)
        {
            context.Terminal.Json(new JsonObject
            {
                ["outboxes"] = new JsonArray([.. outboxes.Select(JsonOf)]),
                ["messages"] = new JsonArray([.. messages.Select(JsonOf)]),
            });
            return;
        }

        context.Terminal.Table(
            ["Application", "ID", "State", "Destination", "Key", "Age", "Attempts", "Error"],
            messages.Select(one => (string[])
            [
                one.Application, one.Id, one.State, one.Destination, one.Key ?? "", HealthLimits.Age(one.AgeMs),
                $"{one.Attempts}", one.Error ?? "",
            ]),
            "No message is a dead letter, held or unconfirmed.");
        foreach (StoredOutbox outbox in outboxes)
        {
            OutboxCounts counts = outbox.Counts;
            context.Terminal.Remark(
                $"{outbox.Application}: {counts.Waiting} unsent"
                + (counts.Waiting > 0 ? $" (the oldest for {HealthLimits.Age(counts.OldestAgeMs)})" : "")
                + $", {counts.Dead} dead, {counts.Held} held, {counts.Blocked} blocked by their keys."
                + (outbox.Scheduled > 0 ? $" {outbox.Scheduled} more are not due yet." : "")
                + (outbox.Unconfirmed > 0 ? $" The commit of {outbox.Unconfirmed} is unconfirmed." : "")
                + (counts.Dead + counts.Held + outbox.Unconfirmed > ListedMax ? $" {ListedMax} are listed." : ""));
        }
    }

    private Command Change(string verb, string description)
    {
        Argument<string[]> ids = new("ID") { Description = "these messages, as list prints them" };
        Option<bool> dead = new("--dead") { Description = "all dead letters" };
        Option<bool> held = new("--held") { Description = "all messages from before a clone, a restore or a failover" };
        Confirmation confirmation = new();
        Command command = new(verb, description) { ids, dead, held, _application };
        Option<bool> unconfirmed = new("--unconfirmed") { Description = "all whose commit nobody can confirm" };
        bool discards = verb == "discard";
        if (!discards)
        {
            command.Add(unconfirmed);
        }

        _store.AddTo(command, hasSlot: false);
        confirmation.AddTo(command);
        command.SetAction(async (parse, cancel) =>
        {
            MessageChoice choice = new(
                parse.GetValue(ids) ?? [], parse.GetValue(dead), parse.GetValue(held),
                !discards && parse.GetValue(unconfirmed));
            if (choice is { Ids: [], Dead: false, Held: false, Unconfirmed: false })
            {
                throw new CommandFailedException(ExitCodes.Usage, "Name messages by their IDs, --dead or --held.");
            }

            await using ReadOnlyDatabase database = await ConnectAsync(parse, cancel);
            List<StoredOutbox> outboxes =
                await StoredOutbox.ReadAllAsync(database, parse.GetValue(_application), cancel);
            if (discards || choice.Held)
            {
                confirmation.Require(
                    parse, context.Terminal,
                    discards ? "Discarded messages are never delivered, although their transactions have committed. "
                            + "A discarded compensation leaves its call in effect."
                        : $"If {database.Name} is a clone, this sends the original's messages from the clone.",
                    database.Name, verb);
            }

            long count = 0;
            foreach (StoredOutbox outbox in outboxes)
            {
                count += await (discards ? outbox.DiscardAsync(choice, cancel) : outbox.ResendAsync(choice, cancel));
            }

            return Report(count, discards, choice, context.WantsJson(parse));
        });
        return command;
    }

    private int Report(long count, bool discards, MessageChoice choice, bool wantsJson)
    {
        if (count == 0 && choice.Ids.Length > 0)
        {
            throw new CommandFailedException(ExitCodes.Refused, "No dead letter or held message has such an ID.");
        }

        if (wantsJson)
        {
            context.Terminal.Json(new JsonObject { ["count"] = count });
        }
        else
        {
            string messages = count == 1 ? "1 message" : $"{count} messages";
            context.Terminal.Line(discards ? $"Discarded {messages}." : $"Released {messages} for a replica to send.");
        }

        return ExitCodes.Done;
    }

    private Task<ReadOnlyDatabase> ConnectAsync(ParseResult parse, CancellationToken cancel) =>
        (_store.Of(parse) ?? throw new CommandFailedException(
            ExitCodes.Usage, $"Name the outbox's database with {StoreOptions.Name} or {StoreOptions.Variable}."))
        .ConnectAsync(cancel);
}
