using System.Text.Json;
using System.Text.Json.Serialization;

namespace Ccr.Artemis;

/// <summary>
/// Whether a group is protected. Its server keeps this in status.json. A primary and its backup send each other their
/// own findings in the same form.
/// </summary>
/// <param name="Role">"single", "primary", "backup" or "part". "none" if nothing serves the group.</param>
/// <param name="Problems">Empty if the group is protected.</param>
/// <param name="Notes">Limits of the protection that follow from the group's options.</param>
/// <param name="SinceMs">When the group last became protected or unprotected, in Unix time.</param>
/// <param name="Version">Of this format.</param>
internal sealed record GroupStatus(
    string Role, IReadOnlyList<StatusProblem> Problems, IReadOnlyList<string> Notes, long SinceMs = 0, int Version = 1)
{
    /// <summary>A server that has not confirmed its status for this long is stopped or hangs.</summary>
    private static readonly TimeSpan Stale = TimeSpan.FromSeconds(5);

    /// <summary>From a primary: it waits for the backup to get ready for a switchover.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSwitchingOver { get; init; }

    /// <summary>From a backup: it would get ready for a switchover if it were asked, or is doing so.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCold { get; init; }

    /// <summary>From a primary with doors: its program has sent something past them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool BypassesDoors { get; init; }

    internal bool IsProtected => Problems.Count == 0;

    internal string Why => string.Join(' ', Problems.Select(one => one.Text));

    /// <summary>Reads the status from any process. Only a running server's recent report means protected.</summary>
    internal static GroupStatus Read(GroupFolder folder, DateTimeOffset now)
    {
        bool exists = File.Exists(folder.StatusFile);
        DateTimeOffset confirmed = File.GetLastWriteTimeUtc(exists ? folder.StatusFile : folder.Root);
        GroupStatus? last = exists ? Parse(File.ReadAllBytes(folder.StatusFile)) : null;
        int? server = folder.Server;
        if (server is not null && last is not null && (now - confirmed).Duration() < Stale)
        {
            // A client may have its response before the server's next report.
            return last is { IsProtected: true, Role: not "backup" } ? UncoveredWrites.Update(last, folder) : last;
        }

        StatusProblem problem = (server, folder.AnyMember) switch
        {
            (null, null) => NotRunning(folder),
            (null, var pid) => new(StatusProblem.Server, $"The program runs as process {pid}, but has no server."),
            _ => new(
                StatusProblem.Server,
                $"The group's server, process {server}, does not report its status. It is starting, stopped, out of "
                + "disk space, or of an earlier release."),
        };
        long sinceMs = last is { IsProtected: false } ? last.SinceMs : confirmed.ToUnixTimeMilliseconds();
        return new GroupStatus("none", [problem], [], sinceMs);
    }

    internal static StatusProblem NotRunning(GroupFolder folder) => new(StatusProblem.NotRunning, folder.LastEnd switch
    {
        ProgramEnd.Stopped => "The program was stopped.",
        ProgramEnd.Exited => "The program has exited.",
        ProgramEnd.SwitchedOver => "The program was switched over to the backup, and nothing serves the group here.",
        _ when folder.Crashes >= GroupFolder.CrashesMax => KeepsCrashing(folder),
        _ => "The program is not running on this machine.",
    });

    internal static string KeepsCrashing(GroupFolder folder) =>
        $"The program crashed {GroupFolder.CrashesMax} times in a row from its checkpoints. Each further 'up' on "
        + "this node tries once more. A backup may have taken it over. "
        + "To start it from the beginning, with its files but without its memory, repeat 'artemis up' with --anew. "
        + $"Or run 'ccrctl artemis reset {folder.InShell}', and start the service again. "
        + "If you have removed the cause, 'up' alone resumes it with its memory.";

    /// <summary>Null if the bytes are damaged, or of an unknown version.</summary>
    internal static GroupStatus? Parse(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, GroupStatusJson.Default.GroupStatus) is { Version: 1 } status
                && status.Problems.All(one => one is not null) ? status : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    internal bool Has(string kind) => Problems.Any(one => one.Kind == kind);

    internal byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, GroupStatusJson.Default.GroupStatus);
}

/// <summary>The generated serializer of status.json.</summary>
[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(GroupStatus))]
internal sealed partial class GroupStatusJson : JsonSerializerContext;
