using System.CommandLine;
using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl artemis join: one more program for a group that runs. The first one on another node founds that node's part
/// of the group, and serves it.
/// </summary>
internal sealed class ArtemisJoinCommand(ArtemisOptions options)
{
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly Argument<string> _name = ArtemisOptions.GroupArgument();

    private readonly Option<string?> _at = new("--at")
    {
        Description =
            "the node where the group runs with --listen; by default, the trusted nodes of --data are searched",
        HelpName = "NODE",
    };

    private readonly Option<string?> _as = new("--as")
    {
        Description =
            "from another node: its address in the group's network, 198.18.0.2 to 254; by default the lowest free one",
        HelpName = "ADDRESS",
    };

    private readonly Option<string[]> _files = new("--files")
    {
        Description = "from another node: include the files in this directory in each checkpoint; may be repeated",
        HelpName = "DIR",
    };

    private readonly Option<bool> _anew = new("--anew")
    {
        Description = "from another node: delete this node's checkpoints of the group",
    };

    private readonly Argument<string[]> _program = new("COMMAND")
    {
        Description = "the program and its arguments, after --",
        Arity = ArgumentArity.OneOrMore,
    };

    public Command Create()
    {
        Command command = new("join", "Adds a program to a running group, and exits with the program's exit code")
        {
            _name, _at, _as, _files, _anew, _program,
        };
        command.SetAction(JoinAsync);
        return command;
    }

    /// <summary>Serves this node's part of a group; without a program, from the home's restart on.</summary>
    public static Task<int> ServePartAsync(
        ArtemisOptions options, GroupFolder folder, GroupSettings settings, string[] words,
        CancellationToken cancellation)
    {
        ArtemisRunCommands.AllowThreadsThatWait();
        PartRequest request = new()
        {
            Folder = folder,
            Settings = settings,
            Command = words,
            Logger = new ArtemisServerLog(folder, options.Terminal),
            Notices = new DelegateLogger(line => options.Terminal.Error.WriteLine($"ccrctl: {line}")),
        };
        return InWordsAsync(() => GroupPart.ServeAsync(request, cancellation));
    }

    private async Task<int> JoinAsync(ParseResult parse, CancellationToken cancellation)
    {
        GroupFolder folder = options.FolderOf(parse, parse.GetRequiredValue(_name));
        string[] words = parse.GetRequiredValue(_program);
        if (folder.Member is null && (parse.GetValue(_at) ?? await FindAsync(parse, folder, cancellation)) is { } home)
        {
            GroupSettings settings = SettingsOfPart(parse, home);
            if (folder.Server is { } server)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"The group '{folder.Name}' is served here by process {server}, which may be its backup. Stop that "
                    + "process, or join from another node.");
            }

            ArtemisRunCommands.RefuseOccupied(folder, parse.GetValue(_anew));
            return await ServePartAsync(options, folder, settings, words, cancellation);
        }

        if (new Option[] { _as, _files, _anew }.FirstOrDefault(one => parse.GetResult(one) is { Implicit: false })
            is { } option)
        {
            throw new CommandFailedException(
                ExitCodes.Usage, $"{option.Name} applies only to the first program that joins from another node.");
        }

        return await InWordsAsync(async () =>
        {
            folder = options.ExistingOf(parse, folder.Name);
            int? init = folder.Init;
            int exitCode;
            using (ProgramSignals signals = new())
            {
                using Process process = await GroupJoin.StartAsync(folder, words, signals, cancellation);
                init ??= folder.Init;
                await process.WaitForExitAsync(CancellationToken.None);
                exitCode = process.ExitCode;
            }

            if (ArtemisRunCommands.SettingsOf(folder) is not { Home: null, PeriodMs: > 0 }
                || await CoverAsync(folder, init, exitCode) is not { } why)
            {
                return exitCode;
            }

            options.Terminal.Error.WriteLine(
                $"ccrctl: The command has exited with {exitCode}, but a restart may undo what it has done. {why}");
            return exitCode == 0 ? ExitCodes.Unknown : exitCode;
        });
    }

    /// <summary>Takes a checkpoint after a command. Returns null, or why there is none.</summary>
    /// <param name="folder">The group.</param>
    /// <param name="init">Its process 1 during the command. After a restart it has another one.</param>
    /// <param name="exitCode">The command's. After a success, it matters whether the group has ended normally.</param>
    private static async Task<string?> CoverAsync(GroupFolder folder, int? init, int exitCode)
    {
        string? why = null;
        long began = Stopwatch.GetTimestamp();
        await Poll.UntilAsync(
            async () => (why = await TryAsync()) is null || (folder.Init != init && exitCode != 0)
                || Stopwatch.GetElapsedTime(began) > CheckpointTimeout,
            PollInterval, TimeProvider.System, CancellationToken.None);
        return why;

        async Task<string?> TryAsync()
        {
            const string Ended = "The group has ended before its next checkpoint.";
            if (init is null || folder.Init != init)
            {
                return folder.LastEnd == ProgramEnd.Exited ? null : Ended;
            }

            try
            {
                folder.IsSilent = false;
                await ArtemisCommands.CheckpointAsync(folder, CancellationToken.None);
                return folder.Init is { } now && now != init ? Ended : null;
            }
            catch (CommandFailedException failed)
            {
                return failed.Message;
            }
        }
    }

    /// <summary>The group's home; null: it is on this node, or no node is named.</summary>
    private async Task<string?> FindAsync(ParseResult parse, GroupFolder folder, CancellationToken cancellation) =>
        options.NodeOf(parse) is { } data && (!folder.Exists || ArtemisRunCommands.SettingsOf(folder).Home is not null)
            ? await InWordsAsync(() => HomeSearch.FindAsync(data, folder, cancellation))
            : null;

    private GroupSettings SettingsOfPart(ParseResult parse, string home) => new()
    {
        Node = options.NodeOf(parse) ?? throw new CommandFailedException(
            ExitCodes.Usage,
            "Another node is reached through this node. Specify this node's data directory with --data."),
        Home = NodeName.TryParse(home.Trim().ToLowerInvariant(), out NodeName node)
            ? node.Value
            : throw new CommandFailedException(ExitCodes.Usage, $"--at takes a node name, and '{home}' is not one."),
        PartHost = parse.GetValue(_as) is not { } address ? 0 : PartsNetwork.HostOf(address)
            ?? throw new CommandFailedException(
                ExitCodes.Usage, $"--as takes an address from 198.18.0.2 to 198.18.0.254, and '{address}' is not one."),
        Files = ArtemisOptions.FoldersOf(parse, _files),
    };

    private static async Task<T> InWordsAsync<T>(Func<Task<T>> run)
    {
        if (JacketFiles.Complaint() is { } complaint)
        {
            throw new CommandFailedException(ExitCodes.Refused, complaint);
        }

        try
        {
            return await run();
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException or CcrManagerLostException
            or CcrRefusedException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                failed is CcrManagerLostException ? ExitCodes.Unreachable : ExitCodes.Refused, failed.Message, failed);
        }
    }
}
