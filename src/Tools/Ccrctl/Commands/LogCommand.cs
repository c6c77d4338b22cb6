using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Ccrctl.Frames;
using Ccr.Ccrctl.Store;
using Ccr.Client.Settings;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl log dump and log verify: they read the files, so that they work beside a running manager and without one.
/// </summary>
internal static class LogCommand
{
    public static Command Create(CommandContext context) =>
        new("log", "Read the transaction log from its files; the manager may be running or stopped")
        {
            Dump(context),
            Verify(context),
        };

    private static Command Dump(CommandContext context)
    {
        Argument<string?> folder = FolderArgument();
        Command command = new("dump", "Print all records in order, and mark any that are missing") { folder };
        StoreOptions store = new(context);
        store.AddTo(command);
        command.SetAction((parse, cancellation) => store.OfLog(parse, parse.GetValue(folder)) is { } request
            ? StoreLogs.DumpAsync(request, cancellation)
            : Task.FromResult(Reading(() => Dump(context, parse, FolderOf(context, parse, folder)))));
        return command;
    }

    private static int Dump(CommandContext context, ParseResult parse, string directory)
    {
        bool damaged = false;
        foreach (InspectedRecord record in LogInspector.Read(directory))
        {
            damaged |= record.Damage is not null;
            context.Terminal.Output.WriteLine(
                context.WantsJson(parse) ? JsonOf(record).ToJsonString() : LineOf(record));
        }

        return damaged ? ExitCodes.Damage : ExitCodes.Done;
    }

    private static Command Verify(CommandContext context)
    {
        Argument<string?> folder = FolderArgument();
        Command command =
            new("verify", "Check whether a manager can start on the log, and report what is missing") { folder };
        StoreOptions store = new(context);
        store.AddTo(command);
        command.SetAction((parse, cancellation) => store.OfLog(parse, parse.GetValue(folder)) is { } request
            ? StoreLogs.VerifyAsync(request, cancellation)
            : Task.FromResult(Reading(() => Verify(context, parse, FolderOf(context, parse, folder)))));
        return command;
    }

    private static int Verify(CommandContext context, ParseResult parse, string directory)
    {
        LogReport report = LogInspector.Verify(directory);
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(JsonOf(report));
        }
        else
        {
            foreach (string line in report.Lines())
            {
                context.Terminal.Output.WriteLine(line);
            }
        }

        return report.IsSound ? ExitCodes.Done : ExitCodes.Damage;
    }

    private static Argument<string?> FolderArgument() => new("DIR")
    {
        Description = "the log directory; default: the node's",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static string FolderOf(CommandContext context, ParseResult parse, Argument<string?> folder) =>
        parse.GetValue(folder) is { } typed ? TypedPath.Expand(typed) : context.Node(parse).LogDirectory;

    private static int Reading(Func<int> read)
    {
        try
        {
            return read();
        }
        catch (LogFailedException failed)
        {
            throw new CommandFailedException(ExitCodes.Refused, failed.Message, failed);
        }
    }

    private static string LineOf(InspectedRecord record) => record.Content is { } content
        ? $"{record.Sequence,9}  {LogRecordText.Of(content)}"
        : $"{record.Sequence,9}  DAMAGE at {record.File}, byte {record.Offset}: {record.Damage}";

    private static JsonObject JsonOf(InspectedRecord record) => new()
    {
        ["sequence"] = record.Sequence,
        ["file"] = record.File,
        ["offset"] = record.Offset,
        ["content"] = record.Content is null ? null : LogRecordText.ToJson(record.Content),
        ["damage"] = record.Damage,
    };

    private static JsonObject JsonOf(LogReport report) => new()
    {
        ["directory"] = report.Directory,
        ["node"] = report.Node.Value,
        ["log"] = report.Log.ToString(),
        ["epoch"] = report.Epoch,
        ["firstSequence"] = report.FirstSequence,
        ["lastSequence"] = report.LastSequence,
        ["live"] = report.Live,
        ["kinds"] = new JsonObject(report.Kinds.Select(k => KeyValuePair.Create<string, JsonNode?>(k.Key, k.Value))),
        ["notices"] = JsonForms.Array(report.Notices, n => n),
        ["sound"] = report.IsSound,
        ["damage"] = report.Damage,
    };
}
