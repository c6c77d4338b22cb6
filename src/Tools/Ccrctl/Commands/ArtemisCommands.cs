using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Client;
using Ccr.Protocol.Names;
using Spectre.Console;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis: programs that survive their machine.</summary>
internal static class ArtemisCommands
{
    public static Command Create(CommandContext context)
    {
        ArtemisOptions options = new(context);
        Command command = new("artemis", "Checkpoint, restart and failover for unmodified programs")
        {
            ArtemisRunCommands.Run(options), new ArtemisJoinCommand(options).Create(), Checkpoint(options),
            ArtemisRunCommands.Restart(options), ArtemisBackupCommand.Create(options), List(options), Verify(options),
            Remove(options), new ArtemisUpCommand(options).Create(), ArtemisStatusCommand.Create(options),
            ArtemisStopCommands.Stop(options), ArtemisStopCommands.Switchover(options),
            ArtemisResetCommand.Create(options), ArtemisDoorCommand.Create(options),
        };
        foreach (Command one in command.Subcommands)
        {
            one.Options.Add(options.Directory);
        }

        command.Subcommands.Add(ArtemisWitnessCommand.Create(options));
        return command;
    }

    private static Command Checkpoint(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Command command = new("checkpoint", "Takes a checkpoint now, in a transaction of its own") { name };
        command.SetAction(async (parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            if (ArtemisRunCommands.SettingsOf(folder).Home is { } home)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused, $"This node has only a part of '{folder.Name}'. Request checkpoints on {home}.");
            }

            AtomicActionId action = await CheckpointAsync(folder, cancellation);
            CheckpointReport? taken = GroupReport.Read(folder).Checkpoints.LastOrDefault(
                c => c.Status == CheckpointStatus.Committed);
            if (options.Context.WantsJson(parse))
            {
                options.Terminal.Json(new JsonObject
                {
                    ["action"] = action.ToString(),
                    ["checkpoint"] = taken is null ? null : Json(taken),
                });
            }
            else
            {
                string line = taken is null ? "" : $", {Line(taken)}";
                options.Terminal.Output.WriteLine($"committed: {action}{line}");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    /// <summary>Has the group's server take a checkpoint, and returns when that is committed and stored.</summary>
    internal static async Task<AtomicActionId> CheckpointAsync(GroupFolder folder, CancellationToken cancellation)
    {
        if (folder.Server is null || folder.LastManagerSocket is not { } socket)
        {
            throw new CommandFailedException(
                ExitCodes.Unreachable, $"The group '{folder.Name}' has no checkpoint server. Run or restart it first.");
        }

        try
        {
            await using CcrClient client = await CcrClient.ConnectAsync(
                socket, new CcrClientOptions { Program = "ccrctl artemis" }, cancellation);
            await using AtomicAction action = await client.TransOpenAsync(
                [folder.LastServerName!], null, cancellation);
            action.AtManager.ConfirmWaitMs = null;
            CcrOutcome outcome = await action.TransCloseAsync(cancellation: cancellation);
            return outcome.IsCommitted
                ? action.Id
                : throw new CommandFailedException(ExitCodes.Refused, outcome.Refusal!.Text);
        }
        catch (CcrManagerLostException lost)
        {
            throw new CommandFailedException(ExitCodes.Unreachable, lost.Message, lost);
        }
        catch (CcrRefusedException refused)
        {
            throw new CommandFailedException(ExitCodes.Refused, refused.Message, refused);
        }
        catch (CcrOutcomeUnknownException unknown)
        {
            throw new CommandFailedException(ExitCodes.Unknown, unknown.Message, unknown);
        }
    }

    private static Command List(ArtemisOptions options)
    {
        Command command = new("list", "Lists groups, with their programs and checkpoints");
        command.SetAction(parse =>
        {
            IReadOnlyList<GroupFolder> folders = FoldersOf(options, parse);
            GroupReport[] groups = [.. folders.Where(folder => folder.Forbidden is null).Select(ReadGroup)];
            Dictionary<string, GroupStatus> all = folders.ToDictionary(one => one.Name, ArtemisStatusCommand.StatusOf);
            if (options.Context.WantsJson(parse))
            {
                options.Terminal.Json(
                    new JsonObject { ["groups"] = JsonForms.Array(groups, one => Json(one, all[one.Name])) });
            }
            else if (groups.Length > 0 || folders.Count == 0)
            {
                options.Terminal.Table(
                    [
                        "group", "program", "checkpoint", "state", "taken", "age", "pause", "pages", "size", "threads",
                        "restart",
                    ],
                    groups.SelectMany(Rows), $"There are no groups in {options.DirectoryOf(parse)}.");
                foreach (string line in groups.SelectMany(ArtemisDoorCommand.Lines))
                {
                    options.Terminal.Output.WriteLine(line);
                }

                Array.ForEach(groups, one => WarnIfUnprotected(options.Terminal, one, all[one.Name]));
            }

            string[] forbidden = [.. folders.Select(folder => folder.Forbidden).OfType<string>()];
            return forbidden.Length == 0
                ? ExitCodes.Done
                : throw new CommandFailedException(ExitCodes.Refused, forbidden[0])
                {
                    MoreLines = [.. forbidden.Skip(1).Select(line => $"ccrctl: {line}")],
                };
        });
        return command;
    }

    /// <summary>Scripts search the standard output. The table already shows a group that is not running.</summary>
    private static void WarnIfUnprotected(Terminal terminal, GroupReport group, GroupStatus status)
    {
        if (!status.IsProtected && group.Server is not null)
        {
            terminal.Error.WriteLine($"{ArtemisStatusCommand.Line(group.Name, status)} {status.Why}");
        }
    }

    private static IReadOnlyList<GroupFolder> FoldersOf(ArtemisOptions options, ParseResult parse)
    {
        try
        {
            return GroupFolder.All(options.DirectoryOf(parse));
        }
        catch (IOException forbidden)
        {
            throw new CommandFailedException(ExitCodes.Refused, forbidden.Message, forbidden);
        }
    }

    private static IEnumerable<string[]> Rows(GroupReport group)
    {
        string program = group.Program is { } pid
            ? pid.ToString(CultureInfo.InvariantCulture) + (group.Server is null ? " (not served)" : "")
            : "not running";
        if (group.Checkpoints.Count == 0)
        {
            yield return [group.Name, program, "none", "", "", "", "", "", ArtemisOptions.Size(group.Octets), "", ""];
        }

        foreach (CheckpointReport one in group.Checkpoints)
        {
            yield return
            [
                group.Name, program, one.Number.ToString(CultureInfo.InvariantCulture), Words(one.Status),
                DateTimeOffset.FromUnixTimeMilliseconds(one.Figures.TakenAtMs).ToString(
                    "yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture),
                ArtemisOptions.Age(AgeOf(one)), ArtemisOptions.Pause(one.Figures.PauseNs),
                one.Figures.DirtyPages.ToString(CultureInfo.InvariantCulture) + (one.Figures.IsFull ? " (all)" : ""),
                ArtemisOptions.Size(one.Figures.StoredOctets),
                one.Figures.Threads.ToString(CultureInfo.InvariantCulture), one.IsNext ? "here" : "",
            ];
        }
    }

    private static Command Verify(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<bool> restore = ArtemisTrialRestore.Flag();
        Command command = new("verify", "Checks every hash of a group's checkpoints, end to end") { name, restore };
        command.SetAction(async (parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            if (parse.GetValue(restore))
            {
                return await ArtemisTrialRestore.RunAsync(options, parse, folder, cancellation);
            }

            long all = ReadGroup(folder).Octets;
            VerifyReport report = await ArtemisProgress.ShowAsync(
                options, parse, "checking", () => all,
                told => Task.Run(() => VerifyReport.Run(folder, told, cancellation), cancellation));
            if (options.Context.WantsJson(parse))
            {
                options.Terminal.Json(Json(report));
            }
            else
            {
                Print(options.Terminal, folder, report);
            }

            return report.IsWhole ? ExitCodes.Done : ExitCodes.Damage;
        });
        return command;
    }

    private static void Print(Terminal terminal, GroupFolder folder, VerifyReport report)
    {
        report.Segments.ToList().ForEach(terminal.Output.WriteLine);
        foreach (DamagedPage page in report.Damaged)
        {
            terminal.Output.WriteLine($"damaged: page {page.Address:x} (segment {page.Segment}, byte {page.Offset})");
        }

        terminal.Output.WriteLine(report.IsWhole
            ? $"Every page of '{folder.Name}' is intact ({ArtemisOptions.Size(report.Octets)} read)."
            : $"Checkpoints that cannot be restored: {string.Join(", ", report.Lost)}. Choose another with "
                + "restart --at.");
    }

    private static Command Remove(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Command command = new("remove", "Removes a group with all its checkpoints") { name };
        command.SetAction(parse =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            if (folder.Server is { } server)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"The group '{folder.Name}' is served by process {server}. Stop that process first.");
            }

            if (folder.AnyMember is { } program)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"The program of '{folder.Name}' is still running as process {program}. Stop it first.");
            }

            folder.Remove();
            if (options.Context.WantsJson(parse))
            {
                options.Terminal.Json(new JsonObject { ["removed"] = folder.Name });
            }
            else
            {
                options.Terminal.Output.WriteLine($"'{folder.Name}' was removed.");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static GroupReport ReadGroup(GroupFolder folder)
    {
        try
        {
            return GroupReport.Read(folder);
        }
        catch (InvalidDataException damage)
        {
            throw new CommandFailedException(ExitCodes.Damage, damage.Message, damage);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"The group '{folder.Name}' cannot be read: {failed.Message}", failed);
        }
    }

    private static TimeSpan AgeOf(CheckpointReport one) =>
        DateTimeOffset.UtcNow - DateTimeOffset.FromUnixTimeMilliseconds(one.Figures.TakenAtMs);

    private static string Words(CheckpointStatus status) => status switch
    {
        CheckpointStatus.Committed => "committed",
        CheckpointStatus.Ready => "in doubt",
        CheckpointStatus.RolledBack => "rolled back",
        _ => "taken",
    };

    private static string Line(CheckpointReport one) =>
        $"checkpoint {one.Number}: paused {ArtemisOptions.Pause(one.Figures.PauseNs)}, {one.Figures.DirtyPages} pages, "
        + $"{ArtemisOptions.Size(one.Figures.StoredOctets)}";

    private static JsonObject Json(CheckpointReport one) => new()
    {
        ["number"] = one.Number,
        ["state"] = Words(one.Status),
        ["action"] = one.Action,
        ["takenAtMs"] = one.Figures.TakenAtMs,
        ["ageMs"] = (long)AgeOf(one).TotalMilliseconds,
        ["pauseNs"] = one.Figures.PauseNs,
        ["dirtyPages"] = one.Figures.DirtyPages,
        ["storedOctets"] = one.Figures.StoredOctets,
        ["threads"] = one.Figures.Threads,
        ["full"] = one.Figures.IsFull,
        ["next"] = one.IsNext,
    };

    private static JsonObject Json(GroupReport group, GroupStatus status) => new()
    {
        ["group"] = group.Name,
        ["program"] = group.Program,
        ["server"] = group.Server,
        ["octets"] = group.Octets,
        ["checkpoints"] = JsonForms.Array(group.Checkpoints, Json),
        ["role"] = group.Role?.ToString().ToLowerInvariant(),
        ["parts"] = JsonForms.Array(group.Parts, address => JsonValue.Create(address)),
        ["door"] = ArtemisDoorCommand.Json(group),
        ["status"] = ArtemisStatusCommand.Json(group.Name, status),
    };

    private static JsonObject Json(VerifyReport report) => new()
    {
        ["octets"] = report.Octets,
        ["whole"] = report.IsWhole,
        ["damaged"] = JsonForms.Array(report.Damaged, d => new JsonObject
        {
            ["segment"] = d.Segment,
            ["offset"] = d.Offset,
            ["address"] = d.Address,
        }),
        ["segments"] = JsonForms.Array(report.Segments, s => JsonValue.Create(s)),
        ["lost"] = JsonForms.Array(report.Lost, n => JsonValue.Create(n)),
    };
}
