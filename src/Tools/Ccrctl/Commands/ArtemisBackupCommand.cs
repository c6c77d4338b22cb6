using System.CommandLine;
using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Artemis.Hosting;
using Ccr.Artemis.Storage.Files;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl artemis backup: keeps the checkpoints of a program that runs on another node, and goes on with it when that
/// one is lost, if it is told how to make sure of that.
/// </summary>
internal static class ArtemisBackupCommand
{
    private const int KeepDefault = 3;
    private static readonly TimeSpan FenceAgain = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ClaimAgain = TimeSpan.FromMilliseconds(250);

    /// <summary>Under 'up': how long a primary may take to boot, or to restart a crashed program.</summary>
    private static readonly TimeSpan RestartGrace = TimeSpan.FromSeconds(30);

    public static Option<string?> OnTakeOverOption() => new("--on-take-over")
    {
        Description = "a command to run before the program resumes here, in a failover and in a switchover",
        HelpName = "COMMAND",
    };

    public static Option<string?> PrimaryOption() => new("--primary")
    {
        Description =
            "the node that runs the program at first; needed if the backup trusts other nodes than it and the witness",
        HelpName = "NODE",
        CustomParser = result =>
        {
            string typed = result.Tokens[0].Value;
            if (!NodeName.TryParse(typed.Trim().ToLowerInvariant(), out NodeName node))
            {
                result.AddError($"--primary takes a node name, and '{typed}' is not one.");
                return null;
            }

            return node.Value;
        },
    };

    public static Command Create(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<string> listen = ArtemisOptions.ListenOption("the address that receives checkpoints from the primary");
        Option<string?> host = ArtemisOptions.HostOption();
        Option<int> keep = new("--keep")
        {
            Description = "how many committed checkpoints to keep for a restart, at least 1",
            HelpName = "N",
            DefaultValueFactory = _ => KeepDefault,
        };
        Option<string?> takeOver = new("--take-over")
        {
            Description =
                "resume the program here when the primary has been silent this long; needs --fence, or a group with a "
                + "witness",
            HelpName = "TIME",
        };
        Option<string?> fence = new("--fence")
        {
            Description = "a command that makes sure that the other machine is off, and exits with 0 when it is",
            HelpName = "COMMAND",
        };
        Option<string?> onTakeOver = OnTakeOverOption(), primary = PrimaryOption();
        Command command = new("backup", "Stores the checkpoints of a program that runs on another node (--data)")
        {
            name, primary, listen, host, keep, takeOver, fence, onTakeOver,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(takeOver) is null && result.GetValue(fence) is not null)
            {
                result.AddError(
                    "--fence needs --take-over: specify how long the primary may be silent before it is fenced.");
            }
        });
        command.SetAction((parse, cancellation) =>
        {
            string node = options.NodeOf(parse) ?? throw new CommandFailedException(
                ExitCodes.Usage, "A backup needs a node. Specify its data directory with --data.");
            GroupFolder folder = options.FolderOf(parse, parse.GetRequiredValue(name));
            GroupSettings settings = new()
            {
                Node = node,
                Keep = ArtemisOptions.KeepOf(parse, keep),
                Primary = parse.GetValue(primary),
            };
            Backup backup = new(
                folder, settings, parse.GetRequiredValue(listen), ArtemisOptions.HostOf(parse, host),
                parse.GetValue(takeOver) is { } time
                    ? TimeSpan.FromMilliseconds(ArtemisOptions.MillisecondsOf(time, parse))
                    : Timeout.InfiniteTimeSpan,
                parse.GetValue(fence), parse.GetValue(onTakeOver));
            return RunAsync(options, parse, backup, cancellation);
        });
        return command;
    }

    /// <summary>Keeps the backup. After a failover or a switchover, it serves the program until that ends.</summary>
    public static async Task<int> RunAsync(
        ArtemisOptions options, ParseResult parse, Backup backup, CancellationToken cancellation)
    {
        ArtemisRunCommands.AllowThreadsThatWait();
        using ProgramSignals ignored = ProgramSignals.IgnoreReloads(hangUpToo: false);
        using StandbyFiles standby = new(backup.Folder);
        if (await KeepAsync(options, backup, standby, cancellation) is { } end)
        {
            return end;
        }

        if (backup.OnTakeOver is { } command && !await ShellAsync(command, cancellation))
        {
            options.Terminal.Error.WriteLine("ccrctl: the --on-take-over command failed. The program resumes anyway.");
        }

        GroupSettings settings =
            ArtemisRunCommands.SettingsOf(backup.Folder) with { OwnOptions = backup.Settings.OwnOptions };
        return await ArtemisRunCommands.GoOnAsync(
            options, parse, backup.Folder, settings, new(IsTakeOver: true) { Standby = standby }, cancellation);
    }

    /// <summary>Until it is told to stop; null: the program is lost, and is to go on here.</summary>
    private static async Task<int?> KeepAsync(
        ArtemisOptions options, Backup backup, StandbyFiles standby, CancellationToken cancellation)
    {
        try
        {
            await using BackupServer server = await GroupHost.KeepBackupAsync(
                backup.Folder, backup.Settings, backup.Listen, backup.Host,
                new DelegateLogger(options.Terminal.Error.WriteLine), cancellation);
            server.HasFence = backup.Fence is not null;
            server.KeepWarm(standby, RehearseAsync);
            if (backup.Silence != Timeout.InfiniteTimeSpan)
            {
                server.StandBy(ArtemisDoorCommand.WordsFor(backup.Folder), told => Warn(options, backup, told));
            }

            await server.Registered.WaitAsync(cancellation);
            options.Terminal.Output.WriteLine(
                $"{server.Name} keeps the checkpoints of '{backup.Folder.Name}', and listens on {server.Address}.");
            if (backup.Silence == Timeout.InfiniteTimeSpan)
            {
                options.Terminal.Lines(
                    $"If the other node is lost, stop this command (Ctrl-C), then run\n  {CommandLine.InvokedAs} "
                    + $"artemis restart {backup.Folder.InShell}");
            }

            return await WatchAsync(options, server, backup, cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return ExitCodes.Done;
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException or CcrManagerLostException
            or CcrRefusedException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                failed is CcrManagerLostException ? ExitCodes.Unreachable : ExitCodes.Refused, failed.Message, failed);
        }
    }

    private static async Task<int?> WatchAsync(
        ArtemisOptions options, BackupServer server, Backup backup, CancellationToken cancellation)
    {
        TimeSpan silence = backup.Silence == Timeout.InfiniteTimeSpan ? TimeSpan.FromDays(1e5) : backup.Silence;
        for (string? told = null; ;)
        {
            if (options.Service is not null && server.HasWitness && backup.Folder.LastEnd is null)
            {
                server.Monitor.Expect(RestartGrace);
            }

            if (await server.LostAsync(silence, cancellation) is { } exitCode)
            {
                options.Terminal.Error.WriteLine(backup.Folder.LastEnd == ProgramEnd.Stopped
                    ? $"ccrctl: the program of '{backup.Folder.Name}' was stopped on the primary."
                    : $"ccrctl: the program of '{backup.Folder.Name}' has exited with {exitCode} on the primary.");
                continue; // it may be started again there
            }

            // In a switchover, the primary has ended the program itself, so there is nothing to fence.
            bool isSwitchover = server.Monitor.IsSwitchover;
            string? fence = isSwitchover ? null : backup.Fence;
            string lost = $"ccrctl: '{backup.Folder.Name}' "
                + (isSwitchover ? "is being switched over" : $"has been silent for {silence.TotalSeconds:0.#} s");
            string? whyNot = !isSwitchover && options.Service is { AcceptsLoss: false }
                && backup.Folder.PrimaryTalksWithoutDoor
                ? "The program has talked to the outside without a door, and a failover would repeat or undo that. "
                    + $"To resume it here anyway, repeat this command with {RestartLosses.Flag}."
                : server.HasWitness || (fence is null && !isSwitchover) ? await server.ClaimAsync(silence, cancellation)
                : server.Loss;
            if (whyNot is null)
            {
                options.Terminal.Error.WriteLine(lost + (fence is null ? ": it goes on here." : ": fencing."));
                if (fence is null || await ShellAsync(fence, cancellation) || server.HasWitness)
                {
                    return null;
                }

                options.Terminal.Error.WriteLine(
                    "ccrctl: the fence command failed, so the program may still be running there. Retrying.");
            }
            else if (whyNot != told)
            {
                options.Terminal.Error.WriteLine($"{lost}, but cannot be taken over: {whyNot}");
            }

            told = whyNot;
            await Task.Delay(whyNot is null ? FenceAgain : ClaimAgain, cancellation);
        }
    }

    private static Task RehearseAsync(GroupSettings settings, CancellationToken cancellation)
    {
        JitWarmup.Compile(
            [typeof(ArtemisRunCommands), typeof(ArtemisProgress), typeof(ArtemisServerLog), typeof(ArtemisService)],
            cancellation);
        return new Rehearsal(ArtemisDoorCommand.WordsFor, TimeProvider.System).RunAsync(settings, cancellation);
    }

    private static void Warn(ArtemisOptions options, Backup backup, GroupSettings told)
    {
        if (told.Witness is null && backup.Fence is null)
        {
            options.Terminal.Error.WriteLine(
                $"ccrctl: '{backup.Folder.Name}' cannot be taken over: silence does not prove that the other machine "
                + "has stopped. Give the group a witness (run --witness), or this command a --fence.");
        }
    }

    private static async Task<bool> ShellAsync(string command, CancellationToken cancellation)
    {
        using Process process = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", command]))
            ?? throw new IOException("/bin/sh could not be started.");
        await process.WaitForExitAsync(cancellation);
        return process.ExitCode == 0;
    }

    internal sealed record Backup(
        GroupFolder Folder, GroupSettings Settings, string Listen, string? Host, TimeSpan Silence, string? Fence,
        string? OnTakeOver);
}
