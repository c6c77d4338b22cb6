using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis door, and what list says of doors.</summary>
internal static class ArtemisDoorCommand
{
    public static Command Create(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Command command = new("door", "Serves a group's doors; run and restart start this automatically") { name };
        command.SetAction(async (parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            using ProgramSignals ignored = ProgramSignals.IgnoreReloads(hangUpToo: true);
            try
            {
                await Task.Factory.StartNew(
                    () => DoorService.Serve(folder, cancellation), CancellationToken.None,
                    TaskCreationOptions.LongRunning, TaskScheduler.Default);
                return ExitCodes.Done;
            }
            catch (IOException failed)
            {
                throw new CommandFailedException(ExitCodes.Refused, failed.Message, failed);
            }
        });
        return command;
    }

    /// <summary>This very program, as it was started: by itself, or by dotnet.</summary>
    public static string[] WordsFor(GroupFolder folder)
    {
        string program = Environment.ProcessPath!;
        string[] assembly = Path.GetFileNameWithoutExtension(program) == "dotnet"
            ? [Path.Combine(AppContext.BaseDirectory, "ccrctl.dll")]
            : [];
        string directory = Path.GetFullPath(Path.Combine(folder.Root, "..", ".."));
        return [program, .. assembly, "artemis", "door", folder.Name, "--dir", directory];
    }

    /// <summary>Below the table.</summary>
    public static IEnumerable<string> Lines(GroupReport group)
    {
        if (group.Role is { } role)
        {
            yield return $"{group.Name}: " + role switch
            {
                PairingRole.Primary => "this node is the primary, paired with its backup.",
                PairingRole.Backup => "this node is the backup.",
                PairingRole.Alone => "this node is alone: no backup could take over.",
                _ => "the program has continued elsewhere, and these checkpoints are out of date.",
            };
        }

        if (group.Parts.Count > 0)
        {
            yield return $"{group.Name}: this node also keeps the parts at {string.Join(", ", group.Parts)}.";
        }

        if (group.Doors.Count > 0)
        {
            string doors = string.Join(", ", group.Doors.Select(door => door.Words(group.Name)));
            yield return $"{group.Name}: door {doors}: " + group.DoorFigures switch
            {
                null => "not running.",
                { Answers: 0 } some => $"{some.Connections} connections, no response yet.",
                var some =>
                    $"{some.Connections} connections; a response waits {ArtemisOptions.Pause(some.MedianNs)} for its "
                    + $"checkpoint (median), {ArtemisOptions.Pause(some.TailNs)} at the 99th percentile.",
            };
        }
    }

    public static JsonObject? Json(GroupReport group) => group.Doors.Count == 0 ? null : new()
    {
        ["doors"] = JsonForms.Array(group.Doors, door => JsonValue.Create(door.Words(group.Name))),
        ["connections"] = group.DoorFigures?.Connections,
        ["answers"] = group.DoorFigures?.Answers,
        ["waitMedianNs"] = group.DoorFigures?.MedianNs,
        ["waitP99Ns"] = group.DoorFigures?.TailNs,
    };
}
