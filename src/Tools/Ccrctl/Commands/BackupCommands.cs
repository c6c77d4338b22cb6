using System.CommandLine;
using Ccr.Ccrctl.Backups;
using Ccr.Ccrctl.Store;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl backup, and ccrctl after-restore.</summary>
internal static class BackupCommands
{
    private const string Store =
        "the PostgreSQL database with the log (the others come from ConnectionStrings__NAME): a connection string";

    public static Command Backup(CommandContext context)
    {
        Argument<string> directory = new("DIR") { Description = "a new or empty directory" };
        Option<bool> point = new("--restore-point")
        {
            Description = "create a restore point on all servers, instead of dumps",
        };
        Option<string[]> with = new("--with") { Description = "add this tenant's database", HelpName = "NAME" };
        Option<string[]> without = new("--without") { Description = "leave this database out", HelpName = "NAME" };
        Option<bool> quiet = new("--require-quiet")
        {
            Description = "accept a snapshot only while no other program commits in two of the databases",
        };
        Command command = new("backup", "Back up an application's PostgreSQL databases at one point in time")
        {
            directory, point, with, without, quiet,
        };
        StoreOptions store = new(context, Store);
        store.AddTo(command, hasSlot: false);
        command.SetAction(async (parse, cancellation) =>
        {
            await new BackupRun(RequestOf(store, parse), new(parse.GetValue(point), parse.GetValue(quiet))).RunAsync(
                DirectoryOf(parse, directory), parse.GetValue(with) ?? [], parse.GetValue(without) ?? [], cancellation);
            return ExitCodes.Done;
        });
        return command;
    }

    public static Command AfterRestore(CommandContext context)
    {
        Argument<string> directory = new("DIR") { Description = "the directory of the backup" };
        Option<bool> production = new("--production") { Description = "the original is gone: send the messages" };
        Option<bool> copy = new("--copy") { Description = "the original still runs: delete the messages" };
        Command command = new("after-restore", "Prepare the restored databases of a backup for the application")
        {
            directory, production, copy,
        };
        StoreOptions store = new(context, Store);
        store.AddTo(command, hasSlot: false);
        command.SetAction(async (parse, cancellation) =>
        {
            if (parse.GetValue(production) == parse.GetValue(copy))
            {
                throw new CommandFailedException(
                    ExitCodes.Usage,
                    "Pass either --production, if these databases replace the original, or --copy, if it still runs.");
            }

            await using RestoredSet restored =
                new(RequestOf(store, parse), BackupManifest.Read(DirectoryOf(parse, directory)));
            return await restored.RunAsync(parse.GetValue(production), cancellation);
        });
        return command;
    }

    private static string DirectoryOf(ParseResult parse, Argument<string> directory) =>
        parse.GetRequiredValue(directory) is [_, ..] path
            ? path
            : throw new CommandFailedException(ExitCodes.Usage, "The directory's name is empty.");

    private static StoreRequest RequestOf(StoreOptions store, ParseResult parse) => store.Of(parse)
        ?? throw new CommandFailedException(
            ExitCodes.Usage, $"Name the database with the log, by {StoreOptions.Name} or {StoreOptions.Variable}.");
}
