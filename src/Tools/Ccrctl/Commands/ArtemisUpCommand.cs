using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Ccr.Artemis;
using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis up: the one command that a service manager runs, on both machines of a pair.</summary>
internal sealed class ArtemisUpCommand(ArtemisOptions options)
{
    internal const string ExitCodeHelp = """
        Exit codes: that of the program, or
          0  it was stopped or shut down
          1  the start was refused
          2  the command line is wrong
          3  the node cannot be reached
          117  it keeps crashing; the next 'up' tries once more

        """;

    /// <summary>A service manager can tell it from the program's own codes, because few programs use it.</summary>
    private const int KeepsCrashing = 117;

    private static readonly TimeSpan CrashPeriod = TimeSpan.FromSeconds(30);

    private readonly ArtemisProgramOptions _program = new(options);
    private readonly Option<bool> _acceptLoss = ArtemisRunCommands.AcceptLossOption();
    private readonly Option<string?> _onTakeOver = ArtemisBackupCommand.OnTakeOverOption();
    private readonly Option<string?> _primary = ArtemisBackupCommand.PrimaryOption();
    private readonly Option<string> _takeOver = new("--take-over")
    {
        Description = "as the backup, resume the program when the primary has been silent this long",
        HelpName = "TIME",
        DefaultValueFactory = _ => "3s",
    };

    private readonly Option<bool> _parts = new("--parts")
    {
        Description = "let other nodes join the group with parts, at the address of --listen",
    };

    public Command Create()
    {
        Command command = _program.Create(
            "up", "Starts a program, resumes it, or keeps its backup, as the group's state requires");
        _program.Outside.DescribeForUp();
        _program.Every.Description = "time between two checkpoints while the group changes; by default 1s";
        command.Options.Add(_primary);
        command.Options.Add(_takeOver);
        command.Options.Add(_onTakeOver);
        command.Options.Add(_parts);
        command.Options.Add(_acceptLoss);
        command.SetAction(async (parse, cancellation) =>
        {
            (GroupSettings settings, ArtemisBackupCommand.Backup backup) = Read(parse);
            using ArtemisService service = options.Service = new ArtemisService(options.Terminal, cancellation)
            {
                AcceptsLoss = parse.GetValue(_acceptLoss),
                CrashLoop = new(
                    backup.Folder, new ArtemisServerLog(backup.Folder, options.Terminal) { PrintsAll = true },
                    TimeProvider.System),
            };
            try
            {
                if (!parse.GetValue(_program.Anew))
                {
                    await service.CrashLoop.PauseAsync(Notices, service.Cancellation);
                }

                return await RunAsync(parse, settings, backup, service);
            }
            catch (OperationCanceledException) when (service.Cancellation.IsCancellationRequested)
            {
                return ExitCodes.Done;
            }
            catch (Exception failed) when (DiskFailure.Means(failed))
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"{Printable.Clause(failed.Message)}. Repair the disk or free some space, and run 'up' again.",
                    failed);
            }
            catch (Exception failed) when (failed is InvalidDataException or CcrManagerLostException
                or CcrRefusedException)
            {
                throw new CommandFailedException(
                    failed is CcrManagerLostException ? ExitCodes.Unreachable : ExitCodes.Refused, failed.Message,
                    failed);
            }
        });
        return command;
    }

    private (GroupSettings, ArtemisBackupCommand.Backup) Read(ParseResult parse)
    {
        (GroupFolder folder, GroupSettings typed) = _program.Read(parse);
        string? wrong = typed switch
        {
            { Backup: not null, Witness: null } =>
                "With --backup, 'up' needs --witness, which decides the roles after a failure.",
            { Listen: null } when typed.Backup is not null || parse.GetValue(_parts) =>
                "Specify with --listen where the other nodes reach this one, such as 10.0.0.1:7403.",
            _ => typed.Contradiction,
        };
        if (wrong is not null)
        {
            throw new CommandFailedException(ExitCodes.Usage, wrong);
        }

        byte[] words = Encoding.UTF8.GetBytes(string.Join('\0', parse.GetRequiredValue(_program.Program)));
        typed = typed with
        {
            CommandHash = Convert.ToHexString(SHA256.HashData(words)),
            Origin = new ProgramOrigin(Environment.CurrentDirectory),
            EveryMs = typed is { EveryMs: 0, Doors.Count: 0 } ? GroupSettings.DefaultEveryMs : typed.EveryMs,
        };
        GroupSettings settings = parse.GetValue(_parts) ? typed : typed with { Listen = null, ListenHost = null };
        GroupSettings ofBackup =
            new() { Node = typed.Node, Keep = typed.Keep, OwnOptions = settings, Primary = parse.GetValue(_primary) };
        return (
            settings with { OwnOptions = settings },
            new(folder, ofBackup, typed.Listen!, typed.ListenHost,
                TimeSpan.FromMilliseconds(ArtemisOptions.MillisecondsOf(parse.GetValue(_takeOver), parse)),
                Fence: null, parse.GetValue(_onTakeOver)));
    }

    /// <summary>Crashes are handled here and not by the service manager, which would end the door too.</summary>
    private async Task<int> RunAsync(
        ParseResult parse, GroupSettings settings, ArtemisBackupCommand.Backup backup, ArtemisService service)
    {
        GroupFolder folder = backup.Folder;
        List<long> crashes = [];
        int? lastCrash = null;
        for (bool anew = parse.GetValue(_program.Anew); ; anew = false)
        {
            ServicePlan plan = await ServicePlan.MakeAsync(folder, settings, Notices, service.Cancellation);
            plan = anew && plan.Step == ServiceStep.Restart ? plan with { Step = ServiceStep.Run } : plan;

            // The cause may have passed, so each 'up' tries at least once.
            if (plan.Step == ServiceStep.Restart && service.CrashLoop.IsDetected && lastCrash is not null)
            {
                await service.CrashLoop.GiveUpAsync();
                return service.CrashLoop.HasFailedAgain ? KeepsCrashing : lastCrash.Value;
            }

            if (crashes.Count >= GroupFolder.CrashesMax)
            {
                service.CrashLoop.GiveUpAfter(CrashPeriod);
                await (plan.Step == ServiceStep.Run ? service.CrashLoop.EndDoorAsync() : Task.CompletedTask);
                return lastCrash!.Value;
            }

            if (plan.Step == ServiceStep.Run && !anew && LostFiles(folder, plan.Settings) is { } why)
            {
                Tell($"{why} The new run does not get those files. They stay where they are.");
            }

            int? result = await DoAsync(parse, plan, backup, service.Cancellation);
            if (await service.EndStepAsync())
            {
                return ExitCodes.Done;
            }

            if (result is not { } exitCode || IsOutdated(folder) || folder.LastEnd == ProgramEnd.SwitchedOver)
            {
                continue;
            }

            if (service.Ended is not { HasCrashed: true, Crash: var crash })
            {
                if (service.Ended is { HasFailedToStart: true })
                {
                    Tell($"'{folder.Name}' has ended before its first response. The next 'up' starts it afresh.");
                }

                return exitCode;
            }

            if (crash is null or { Response: CrashResponse.CountAsProgram })
            {
                lastCrash = exitCode == 0 ? KeepsCrashing : exitCode;
                Count(crashes);
                await service.CrashLoop.CrashedAsync(exitCode);
            }
            else if (crash.Response == CrashResponse.DropInput)
            {
                await service.CrashLoop.DropInputAsync(crash.Times);
            }

            if (crashes.Count < GroupFolder.CrashesMax && !service.CrashLoop.IsDetected)
            {
                Tell(
                    $"The program of '{folder.Name}' was killed or has crashed (exit code {exitCode}). Restarting it.");
            }
        }
    }

    /// <summary>Adds a crash at this moment, and drops those that are older than the period.</summary>
    private static void Count(List<long> crashes)
    {
        crashes.RemoveAll(at => Stopwatch.GetElapsedTime(at) > CrashPeriod);
        crashes.Add(Stopwatch.GetTimestamp());
    }

    /// <summary>Returns the exit code, or null if the role has changed before any program ran.</summary>
    private async Task<int?> DoAsync(
        ParseResult parse, ServicePlan plan, ArtemisBackupCommand.Backup backup, CancellationToken cancellation)
    {
        GroupFolder folder = backup.Folder;
        long? earlier = options.Service!.CrashLoop.TakeEarlierCheckpoint();
        try
        {
            switch (plan.Step)
            {
                case ServiceStep.Backup:
                    return await KeepBackupAsync(parse, plan, backup, cancellation);
                case ServiceStep.Restart:
                    return await ArtemisRunCommands.GoOnAsync(
                        options, parse, folder, ForRestart(folder, plan.Settings),
                        new(earlier, AcceptsLoss: parse.GetValue(_acceptLoss)), cancellation);
                default:
                    await ResolveInDoubtAsync(folder, plan.Settings, cancellation);
                    ArtemisRunCommands.RefuseOccupied(folder, anew: true);
                    folder.Crashes = 0;
                    return await ArtemisRunCommands.RunAsync(
                        options, folder, plan.Settings, parse.GetRequiredValue(_program.Program), cancellation);
            }
        }
        catch (CommandFailedException) when (plan is { Step: not ServiceStep.Backup, Settings.Backup: not null }
            && IsOutdated(folder))
        {
            return null; // the witness has named the other node, so the next step is the backup's
        }
    }

    private async Task<int?> KeepBackupAsync(
        ParseResult parse, ServicePlan plan, ArtemisBackupCommand.Backup backup, CancellationToken cancellation)
    {
        plan.NamePrimary();
        using CancellationTokenSource step = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task reviewing = plan.ReviewAsync(step);
        try
        {
            int exitCode = await ArtemisBackupCommand.RunAsync(options, parse, backup, step.Token);
            return step.IsCancellationRequested ? null : exitCode;
        }
        finally
        {
            await step.CancelAsync();
            await reviewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A program may exit during a commit. That checkpoint cannot be deleted until it is resolved.</summary>
    private async Task ResolveInDoubtAsync(GroupFolder folder, GroupSettings settings, CancellationToken cancellation)
    {
        if (folder.ReadState().InDoubt.Any())
        {
            await using GroupHost host = await GroupHost.StartAsync(
                folder, settings, new ArtemisServerLog(folder, options.Terminal), [], cancellation);
            RestartRequest request = new() { Notices = Notices, Launch = _ => throw new UnreachableException() };
            await new InDoubtResolver(host.Server.Options, host.Server.Store, request).RunAsync(cancellation);
        }
    }

    private static bool IsOutdated(GroupFolder folder) => Pairing.Read(folder) is { Role: PairingRole.Outdated };

    private static string? LostFiles(GroupFolder folder, GroupSettings now) =>
        now.Backup is null ? null : OptionComparison.LostFiles(ArtemisRunCommands.SettingsOf(folder), now);

    private GroupSettings ForRestart(GroupFolder folder, GroupSettings now)
    {
        GroupSettings before = ArtemisRunCommands.SettingsOf(folder);
        if ((before.Doors.Count > 0, before.OwnHost) != (now.Doors.Count > 0, now.OwnHost))
        {
            throw new CommandFailedException(
                ExitCodes.Usage,
                "A program cannot be resumed with a private network added or removed (--door, --parts). Use the "
                + "previous options, or start it from the beginning with --anew.");
        }

        if (before.CommandHash is { } started && started != now.CommandHash)
        {
            Tell(
                "The command has changed, but the checkpoint resumes the previous one. To start the new one, run "
                + $"'ccrctl artemis stop {folder.InShell} --terminate', and then 'up' again.");
        }

        if (OptionComparison.LostFiles(before, now) is { } why)
        {
            Tell($"{why} It resumes with its previous --files.");
            now = now with { Files = before.Files };
        }

        return now with { CommandHash = before.CommandHash, Origin = before.Origin };
    }

    private DelegateLogger Notices => new(Tell);

    private void Tell(string line) => options.Terminal.Error.WriteLine($"ccrctl: {line}");
}
