using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Ccr.Ccrctl.Commands;
using Ccr.Ccrctl.FileSteps;
using Ccr.Ccrctl.Store;
using Ccr.Common.Settings;
using Ccr.Os;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl;

/// <summary>ccrctl as a whole: its commands, its help, and how failures become exit codes.</summary>
internal static class CommandLine
{
    /// <summary>What the user typed to get here; ./ccr sets it, so that examples can be pasted.</summary>
    internal static string InvokedAs => Environment.GetEnvironmentVariable("CCR_INVOKED_AS") ?? "ccrctl";

    /// <summary>Runs one command line; the exit code is one of <see cref="ExitCodes"/>.</summary>
    public static async Task<int> RunAsync(string[] args, Terminal terminal, CancellationToken cancellation)
    {
        RootCommand root = Create(terminal);
        ArgumentFile files = new(CommandLineParser.SplitCommandLine);
        ParseResult parse = root.Parse(args, new() { ResponseFileTokenReplacer = files.TryRead });
        string[] words = PathOf(parse.CommandResult.Command).Split(' ');
        terminal.KeepLineBreaks(parse.Errors.Count == 0 && words is ["service", ..] or ["databases", "scan", ..]);
        if (!Platform.IsLinux && words is ["artemis", ..])
        {
            terminal.Error.WriteLine(
                "ccrctl: ARTEMIS checkpoints Linux processes, and runs only on Linux.");
            return ExitCodes.Refused;
        }

        if (parse.Errors.Count > 0 && parse.Action is not HelpWithExamples)
        {
            foreach (string error in Targets.StoreObjection(parse, args) is { } objection
                ? [objection]
                : parse.Errors.Select(one => MessageOf(one, args)))
            {
                terminal.ErrorSentences($"ccrctl: {error}");
            }

            terminal.Error.WriteLine($"See {InvokedAs} {PathOf(parse.CommandResult.Command)}--help.");
            return words is ["check", ..] ? (int)HealthLevel.Unknown : ExitCodes.Usage;
        }

        try
        {
            InvocationConfiguration configuration = new()
            {
                EnableDefaultExceptionHandler = false,
                Output = terminal.Output,
                Error = terminal.Error,
            };
            if (IsLauncher(parse.CommandResult.Command))
            {
                configuration.ProcessTerminationTimeout = null; // its program decides what a signal means
            }

            return await parse.InvokeAsync(configuration, cancellation).ConfigureAwait(false);
        }
        catch (CommandFailedException failed)
        {
            terminal.Error.WriteLine($"ccrctl: {failed.Message}");
            Array.ForEach(failed.MoreLines, terminal.Error.WriteLine);
            return failed.ExitCode;
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // Of a file that may not be read or written: the system's sentence names it.
            terminal.Error.WriteLine($"ccrctl: {refused.Message}");
            return ExitCodes.Refused;
        }
        catch (OutOfMemoryException) when (words is ["encode" or "decode", ..])
        {
            string input = parse.GetValue<FileInfo?>("--file") is { } file ? $"'{file}'" : "The standard input";
            terminal.Error.WriteLine($"ccrctl: {input} is too large for the available memory. Split it into parts.");
            return ExitCodes.Usage;
        }
        catch (OperationCanceledException)
        {
            terminal.Error.WriteLine("ccrctl: interrupted; the command may have been executed.");
            return ExitCodes.Unknown;
        }
    }

    internal static RootCommand Create(Terminal terminal)
    {
        CommandContext context = new(terminal);
        Artemis.Witnesses.OfCluster = ClusterWitness.Open;
        RootCommand root = new(
            "Inspects and administers Ccr. For an application, set CCR_STORE to the connection string of the database "
            + "that has its log. For a standalone node, give the command --data.")
        {
            context.Data,
            context.Json,
            CheckCommand.Create(context),
            StatusCommand.Create(context),
            ListCommand.Create(context),
            ShowCommand.Create(context),
            TraceCommand.Create(context),
            RollbackCommands.Rollbacks(context),
            RollbackCommands.Rollback(context),
            LocateCommand.Create(context),
            LogCommand.Create(context),
            DatabaseCommands.Databases(context),
            SqlCommand.Create(context),
            DatabaseCommands.Orphans(context),
            RecoverCommand.Create(context),
            HeuristicCommands.Resolve(context),
            HeuristicCommands.ResolveOrphan(context),
            HeuristicCommands.Forget(context),
            new MessageCommands(context).Create(),
            new ParkedCommands(context).Create(),
            BackupCommands.Backup(context),
            BackupCommands.AfterRestore(context),
            DrainCommand.Create(context),
            PeerCommands.Create(context),
            GoneCommands.Server(context),
            NodeCommands.Create(context),
            new ClusterCommands(context).Create(),
            new ServiceCommands(context).Create(),
            DecodeCommand.Create(context),
            EncodeCommand.Create(context),
            RunCommand.Create(context),
            ArtemisCommands.Create(context),
        };
        foreach (HelpOption help in root.Options.OfType<HelpOption>())
        {
            help.Action = new HelpWithExamples((SynchronousCommandLineAction)help.Action!);
        }

        return root;
    }

    /// <summary>The parser may use several lines; a line break in an argument is shown as its number.</summary>
    private static string MessageOf(ParseError error, string[] args) => args.Where(word => word.Length > 0).Aggregate(
        StoreOptions.Hide(error.Message, args),
        (text, word) => text.Replace(word, Printable.Of(word), StringComparison.Ordinal))
        + (error.Message.Contains("System.Int", StringComparison.Ordinal)
            ? " Write a whole number without separators, such as 1000."
            : "");

    private static bool IsLauncher(Command command) =>
        command.Name is "run" or "restart" or "join" or "up"
        && command.Parents.Any(parent => parent.Name == "artemis");

    private static string PathOf(Command command) => command is RootCommand ? ""
        : string.Concat(command.Parents.OfType<Command>().Select(PathOf)) + command.Name + " ";

    /// <summary>The usual help, then examples and exit codes as they stand, never wrapped.</summary>
    private sealed class HelpWithExamples(SynchronousCommandLineAction help) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            int code = help.Invoke(parseResult);
            TextWriter output = parseResult.InvocationConfiguration.Output;
            string command = parseResult.CommandResult.Command.Name;
            bool isLauncher = IsLauncher(parseResult.CommandResult.Command);
            output.Write(command == "run" && !isLauncher ? FileStep.Grammar : "");
            output.Write(isLauncher ? "" : Examples.Of(command, InvokedAs));
            output.Write(PathOf(parseResult.CommandResult.Command).TrimEnd() switch
            {
                "check" => CheckCommand.ExitCodeHelp,
                "artemis up" => ArtemisUpCommand.ExitCodeHelp,
                _ => ExitCodes.Help,
            });
            return code;
        }
    }
}
