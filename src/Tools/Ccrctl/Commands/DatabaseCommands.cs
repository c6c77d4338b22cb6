using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl databases and ccrctl orphans: what a node's manager knows of its databases.</summary>
internal static class DatabaseCommands
{
    private const string KindHead = DatabaseStates.KindHead;

    public static Command Databases(CommandContext context)
    {
        Command list = new("list", "List the databases that are registered at the node");
        list.SetAction((parse, cancellation) => ListAsync(context, parse, cancellation));
        Command command = new("databases", "Manage the databases whose branches the node recovers")
        {
            list, Add(context), Remove(context), Scan(context),
        };
        command.SetAction((parse, cancellation) => ListAsync(context, parse, cancellation));
        return command;
    }

    public static Command Orphans(CommandContext context)
    {
        Option<string?> database = new("--database") { Description = "only this database", HelpName = "NAME" };
        Command command = new("orphans", "List the prepared branches in the node's databases, with the log's decision "
            + "for each")
        {
            database,
        };
        StoreOptions store = new(context);
        store.AddTo(command, hasSlot: false);
        command.SetAction(async (parse, cancellation) =>
        {
            string? only = parse.GetValue(database);
            if (store.Of(parse) is { } request)
            {
                (Orphans stored, int code) = await StoreOrphans.ListAsync(request, only, cancellation);
                Print(context, parse, stored, isOfNode: false);
                return code;
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            Orphans orphans = await manager.OrphansAsync(only, cancellation);
            Print(context, parse, orphans, isOfNode: true);
            return IsComplete(orphans) ? ExitCodes.Done : ExitCodes.Unreachable;
        });
        return command;
    }

    private static Command Add(CommandContext context)
    {
        Argument<string> name = new("NAME") { Description = "its name for Clients, unique on the node" };
        Option<string> kind = new("--kind")
        {
            Description = new Resources.Databases.DatabaseKinds().Choices(),
            HelpName = "KIND",
            DefaultValueFactory = _ => "postgresql",
        };
        Option<string> connection = new("--connection")
        {
            Description = "the driver's connection string; '-' reads it from the standard input",
            HelpName = "STRING",
            Required = true,
        };
        Option<string?> driver = new("--driver")
        {
            Description = "'TYPE, ASSEMBLY' of the driver's factory; default: the manager's own driver",
            HelpName = "DRIVER",
        };
        Option<string?> path = new("--path") { Description = "the file of that assembly", HelpName = "FILE" };
        Command command = new("add", "Register a database at the node")
        {
            name, kind, connection, driver, path,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            string text = parse.GetRequiredValue(connection);
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            string added = parse.GetRequiredValue(name);
            string doubts = await manager.RegisterDatabaseAsync(
                added, parse.GetRequiredValue(kind),
                text == "-" ? context.Terminal.Input.ReadToEnd().Trim() : text,
                parse.GetValue(driver) ?? "", parse.GetValue(path) is { } file ? Path.GetFullPath(file) : "",
                cancellation);
            return Report(context, parse, $"{added} is registered. {doubts}".TrimEnd());
        });
        return command;
    }

    private static Command Remove(CommandContext context)
    {
        Argument<string> name = new("NAME") { Description = "as list prints it" };
        Option<bool> gone = new("--gone")
        {
            Description = "the database is permanently lost, with its prepared branches (asks twice)",
        };
        Confirmation confirmation = new();
        Command command = new("remove", "Remove a database from the node, if the node has no prepared branches in it")
        {
            name, gone,
        };
        confirmation.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            string removed = parse.GetRequiredValue(name);
            bool isGone = parse.GetValue(gone);
            if (isGone)
            {
                confirmation.Require(
                    parse, context.Terminal,
                    $"You are about to declare the database {removed} permanently lost. Its prepared branches will not "
                    + "be finished. Those that were to commit are recorded as heuristic damage.",
                    removed, "gone");
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            DatabaseRemoval removal = isGone ? DatabaseRemoval.Gone : DatabaseRemoval.WhenClean;
            return Report(context, parse, (await manager.RemoveDatabaseAsync(removed, removal, cancellation)).Text);
        });
        return command;
    }

    private static Command Scan(CommandContext context)
    {
        Command command = new("scan", "Scan all databases now, and finish prepared branches as the log says");
        command.SetAction(async (parse, cancellation) =>
        {
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            string lines = await manager.ScanDatabasesAsync(cancellation);
            Report(context, parse, lines);
            return lines.Contains(WirePhrases.About("") + WirePhrases.NotScanned, StringComparison.Ordinal)
                ? ExitCodes.Unreachable
                : ExitCodes.Done;
        });
        return command;
    }

    private static async Task<int> ListAsync(
        CommandContext context, ParseResult parse, CancellationToken cancellation)
    {
        await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
        Status status = await manager.StatusAsync(cancellation);
        ServerStatus[] all = [.. status.Servers.Where(DatabaseStates.IsDatabase)];
        DatabaseStates states = await DatabaseStates.OfAsync(manager, status, cancellation);
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonObject
            {
                ["databases"] = JsonForms.Array(all, s => new JsonObject
                {
                    ["database"] = s.Server,
                    ["kind"] = s.Kind[KindHead.Length..],
                    ["served"] = s.Connected,
                    ["answers"] = states.Answers(s.Server),
                }),
            });
        }
        else
        {
            context.Terminal.Table(
                ["database", "kind", "served", "state"],
                all.Select(s => new[]
                {
                    s.Server, s.Kind[KindHead.Length..], s.Connected ? "yes" : "no",
                    states.Answers(s.Server) switch { true => "answers", false => DatabaseStates.NoAnswer, null => "" },
                }),
                $"This node has no databases: register one with '{CommandLine.InvokedAs}{context.DataOption(parse)} "
                + "databases add NAME --connection -', and the connection string on the standard input.");
            states.Remark(context.Terminal);
        }

        return ExitCodes.Done;
    }

    private static bool IsComplete(Orphans orphans) => orphans.Unanswered is not { Count: > 0 };

    /// <summary>Only a node counts the locks of a branch.</summary>
    private static void Print(CommandContext context, ParseResult parse, Orphans orphans, bool isOfNode)
    {
        Terminal terminal = context.Terminal;
        if (context.WantsJson(parse))
        {
            JsonObject json = new()
            {
                ["orphans"] = JsonForms.Array(orphans.Items, JsonForms.Of),
                ["notes"] = JsonForms.Array(orphans.Notes, note => note),
            };
            _ = isOfNode && json.TryAdd("complete", IsComplete(orphans));
            terminal.Json(json);
            return;
        }

        string[] OfNode(params string[] cells) => isOfNode ? cells : [];
        terminal.Table(
            ["database", "name", "owner", "transaction", "age", .. OfNode("locks", "blocked"), "the log says"],
            orphans.Items.Select(o => (string[])
            [
                o.Database, o.Name, o.Owner, o.Action?.ToString() ?? "", o.AgeMs < 0 ? "" : Words.Age(o.AgeMs),
                .. OfNode(Number(o.Locks), Number(o.Blocked)), StateWords.Verdict(o.Verdict),
            ]),
            !IsComplete(orphans) ? "Not all databases could be scanned."
                : "No branch is prepared in a database."
                    + (isOfNode ? " The command 'list' covers files and other Servers." : ""));
        orphans.Notes.ToList().ForEach(isOfNode ? terminal.Output.WriteLine : terminal.Remark);
    }

    private static string Number(long value) =>
        value < 0 ? "" : value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    private static int Report(CommandContext context, ParseResult parse, string text)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonObject { ["accomplished"] = text });
        }
        else
        {
            context.Terminal.Output.WriteLine(text);
        }

        return ExitCodes.Done;
    }
}
