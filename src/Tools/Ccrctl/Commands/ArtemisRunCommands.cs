using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Artemis.Storage.Files;
using Ccr.Ccrctl.Nodes;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis run and restart: they serve a group for as long as its program runs.</summary>
internal static class ArtemisRunCommands
{
    private const int ThreadsThatWait = 16;
    private static readonly TimeSpan ManagerAgain = TimeSpan.FromMilliseconds(250);

    /// <summary>Deleting large files keeps the disk busy, so the clients that have waited are served first.</summary>
    private static readonly TimeSpan CleanupDelay = TimeSpan.FromSeconds(5);

    /// <summary>Starts the program, and passes signals on to it from then on.</summary>
    private delegate Process Launcher(Func<Process> start);

    public static Command Run(ArtemisOptions options)
    {
        ArtemisProgramOptions program = new(options);
        Command command =
            program.Create("run", "Runs a program under the jacket, and exits with the program's exit code");
        command.SetAction((parse, cancellation) =>
        {
            (GroupFolder folder, GroupSettings settings) = program.Read(parse);
            RefuseOccupied(folder, parse.GetValue(program.Anew));
            return RunAsync(options, folder, settings, parse.GetRequiredValue(program.Program), cancellation);
        });
        return command;
    }

    /// <summary>Starts the program from its beginning, and serves it until it ends.</summary>
    public static Task<int> RunAsync(
        ArtemisOptions options, GroupFolder folder, GroupSettings settings, string[] words,
        CancellationToken cancellation) =>
        ServeAsync(options, folder, settings, isTakeOver: false, async (host, launcher) =>
        {
            await host.Server.Registered.WaitAsync(cancellation);
            await host.Server.PrepareRunAsync(options.Terminal.Error.WriteLine, cancellation);
            return await EndOfAsync(launcher(() => JacketFiles.Run(folder, words)));
        }, cancellation);

    public static Command Restart(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<long?> at = new("--at")
        {
            Description = "use this checkpoint instead of the last committed one",
            HelpName = "N",
        };
        Option<string?> every = new("--every")
        {
            Description = "time between two checkpoints from now on",
            HelpName = "TIME",
        };
        Option<bool> alone = new("--alone")
        {
            Description = "continue without backup and witness; use only if the program runs nowhere else",
        };
        Option<bool> acceptLoss = AcceptLossOption();
        ArtemisOutsideOptions outside = new();
        Command command = new("restart", "Resumes a dead program from its last committed checkpoint")
        {
            name, at, every, alone, acceptLoss,
        };
        outside.AddTo(command);
        command.SetAction((parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            GroupSettings settings = SettingsOf(folder);
            if (settings.Home is { } home)
            {
                return parse.CommandResult.Children.OfType<OptionResult>().Any(
                    one => !one.Implicit && one.Option != options.Directory && command.Options.Contains(one.Option))
                    ? throw new CommandFailedException(
                        ExitCodes.Usage,
                        $"This node has only a part of the group. Give the options to the restart on {home}.")
                    : ArtemisJoinCommand.ServePartAsync(options, folder, settings, [], cancellation);
            }

            if (parse.GetValue(every) is { } often)
            {
                settings = settings with { EveryMs = ArtemisOptions.MillisecondsOf(often, parse) };
            }

            settings = outside.AtRestart(parse.GetValue(alone) ? Alone(folder, settings) : settings, parse, folder);
            Resumption how = new(parse.GetValue(at), AcceptsLoss: parse.GetValue(acceptLoss));
            return GoOnAsync(options, parse, folder, settings, how, cancellation);
        });
        return command;
    }

    public static Option<bool> AcceptLossOption() => new(RestartLosses.Flag)
    {
        Description = "resume the program even if it loses input, repeats output, or finds files of another time",
    };

    /// <summary>Starts the program again, and serves it until it ends.</summary>
    public static Task<int> GoOnAsync(
        ArtemisOptions options, ParseResult parse, GroupFolder folder, GroupSettings settings,
        Resumption how, CancellationToken cancellation) =>
        ServeAsync(options, folder, settings, how.IsTakeOver, async (host, launcher) =>
        {
            RestartReport report = await RestartAsync(options, parse, host, folder, how, launcher, cancellation);
            Tell(options, parse, report);
            using Timer cleanup = new(_ => how.Standby?.Dispose(), null, CleanupDelay, Timeout.InfiniteTimeSpan);
            return await report.Ended;
        }, cancellation);

    /// <summary>Storing, forcing and folding each hold a thread: a sign of life must not wait for another.</summary>
    public static void AllowThreadsThatWait() =>
        ThreadPool.SetMinThreads(Environment.ProcessorCount + ThreadsThatWait, 1);

    private static GroupSettings Alone(GroupFolder folder, GroupSettings settings)
    {
        try
        {
            folder.ForgetPairing();
            return settings with { Backup = null, Witness = null, AloneAfterMs = 0 };
        }
        catch (IOException served)
        {
            throw new CommandFailedException(ExitCodes.Refused, served.Message, served);
        }
    }

    private static async Task<RestartReport> RestartAsync(
        ArtemisOptions options, ParseResult parse, GroupHost host, GroupFolder folder, Resumption how,
        Launcher launcher, CancellationToken cancellation)
    {
        TaskCompletionSource isChecked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource barHasEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<RestartReport> restarting = await ArtemisProgress.ShowAsync(
            options, parse, "checking", () => GroupReport.Read(folder).Octets,
            async told =>
            {
                Task<RestartReport> all = host.Server.RestartAsync(
                    new RestartRequest
                    {
                        At = how.At,
                        IsTakeOver = how.IsTakeOver,
                        AcceptsLoss = how.AcceptsLoss,
                        Standby = how.Standby,
                        RollBack = SettingsOf(folder).Node is { } node ? RollBackAt(new NodeLayout(node)) : null,
                        Notices = new DelegateLogger(options.Terminal.Error.WriteLine),
                        Progress = told is null ? null : (done, _) => told(done),
                        Launch = async launch =>
                        {
                            isChecked.TrySetResult();
                            await barHasEnded.Task; // from here on the terminal is the program's
                            await host.Server.Registered.WaitAsync(cancellation); // meanwhile its pages were checked
                            return await EndOfAsync(launcher(() => JacketFiles.Restart(folder, launch)));
                        },
                    },
                    cancellation);
                await Task.WhenAny(all, isChecked.Task);
                return all;
            });
        barHasEnded.SetResult();
        return await restarting;
    }

    private static void Tell(ArtemisOptions options, ParseResult parse, RestartReport report)
    {
        if (options.Context.WantsJson(parse))
        {
            // The standard output belongs to the program.
            options.Terminal.Error.WriteLine(new JsonObject
            {
                ["restartedFrom"] = report.Number,
                ["pages"] = report.Pages,
                ["files"] = report.Files,
            }.ToJsonString());
        }
        else if (options.Terminal.IsInteractive || options.Service is not null)
        {
            options.Terminal.Error.WriteLine($"ccrctl: resumed from checkpoint {report.Number}.");
        }
    }

    /// <summary>Serves a group while something runs in it; the result is the program's exit code.</summary>
    private static async Task<int> ServeAsync(
        ArtemisOptions options, GroupFolder folder, GroupSettings settings, bool isTakeOver,
        Func<GroupHost, Launcher, Task<int>> run, CancellationToken cancellation)
    {
        if (JacketFiles.Complaint() is { } complaint)
        {
            throw new CommandFailedException(ExitCodes.Refused, complaint);
        }

        AllowThreadsThatWait();
        Process? program = null;
        using ProgramSignals signals = new() { ForwardsTerminate = options.Service is null };
        try
        {
            await using GroupHost host = await HostAsync(options, folder, settings, isTakeOver, cancellation);
            int exitCode = await run(host, start =>
            {
                options.Service?.Launching(host.Server);
                return program = signals.Launch(start);
            });
            await host.Server.TellEndedAsync(exitCode);
            return host.Server.Lifecycle.Planned is null ? host.Server.Lifecycle.ExitCode : ExitCodes.Done;
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException or CheckpointFailedException
            or CcrManagerLostException or CcrRefusedException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                failed is CcrManagerLostException ? ExitCodes.Unreachable : ExitCodes.Refused, failed.Message, failed);
        }
        finally
        {
            program?.Dispose();
        }
    }

    /// <summary>A take-over outlasts a manager that is down: nobody else may go on, nobody types it again.</summary>
    private static Task<GroupHost> HostAsync(
        ArtemisOptions options, GroupFolder folder, GroupSettings settings, bool isTakeOver,
        CancellationToken cancellation)
    {
        ArtemisServerLog log = new(folder, options.Terminal) { IsService = options.Service is not null };
        bool hasTold = false;
        return Poll.RetryAsync(
            () => GroupHost.StartAsync(folder, settings, log, ArtemisDoorCommand.WordsFor(folder), cancellation),
            Retries, ManagerAgain, TimeProvider.System, cancellation);

        bool Retries(Exception e)
        {
            if (e is not CcrManagerLostException || !isTakeOver)
            {
                return false;
            }

            if (!hasTold)
            {
                hasTold = true;
                options.Terminal.Error.WriteLine($"ccrctl: the take-over waits for the manager: {e.Message}");
            }

            return true;
        }
    }

    private static Func<AtomicActionId, CancellationToken, Task> RollBackAt(NodeLayout node) =>
        async (action, cancellation) =>
        {
            await using OperatorClient manager = await OperatorClient.ConnectAsync(node, cancellation);
            await manager.ResolveAsync(action, null, Decision.Rollback, cancellation);
        };

    private static async Task<int> EndOfAsync(Process process)
    {
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    internal static GroupSettings SettingsOf(GroupFolder folder)
    {
        try
        {
            return GroupSettings.Read(folder) ?? new GroupSettings();
        }
        catch (InvalidDataException wrong)
        {
            throw new CommandFailedException(ExitCodes.Usage, wrong.Message, wrong);
        }
    }

    internal static void RefuseOccupied(GroupFolder folder, bool anew)
    {
        if (!folder.Exists)
        {
            return;
        }

        if (folder.AnyMember is { } pid)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"The group '{folder.Name}' already has a program, process {pid}. Stop it first.");
        }

        if (anew)
        {
            folder.ForgetCheckpoints();
        }
        else if (GroupReport.Read(folder).Checkpoints.Count > 0)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"The group '{folder.Name}' has checkpoints of an earlier run. Delete them with --anew, or resume "
                + "it with")
            {
                MoreLines = [$"  {CommandLine.InvokedAs} artemis restart {folder.InShell}"],
            };
        }
    }

    /// <summary>The parts of a <see cref="RestartRequest"/> that a command chooses.</summary>
    internal sealed record Resumption(long? At = null, bool IsTakeOver = false, bool AcceptsLoss = false)
    {
        internal StandbyFiles? Standby { get; init; }
    }
}
