using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Common.Time;
using Ccr.Protocol;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis status: whether groups are protected, why not, and since when.</summary>
internal static class ArtemisStatusCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public static Command Create(ArtemisOptions options)
    {
        Argument<string?> name = new("NAME")
        {
            Description = "the group; by default all groups",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string?> wait = new("--wait")
        {
            Description = "wait up to this long for the groups to be protected",
            HelpName = "TIME",
        };
        Command command = new("status", "Shows whether groups are protected, and exits with 1 if one is not")
        {
            name, wait,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            TimeSpan limit = TimeSpan.FromMilliseconds(ArtemisOptions.MillisecondsOf(parse.GetValue(wait), parse));
            (string Name, GroupStatus Status)[] groups = [];
            bool isProtected =
                await Poll.UntilAsync(IsProtected, limit, PollInterval, TimeProvider.System, cancellation);
            Print(options, parse, groups, isProtected);
            return isProtected ? ExitCodes.Done : ExitCodes.Refused;

            bool IsProtected()
            {
                IReadOnlyList<GroupFolder> folders = parse.GetValue(name) is { } one
                    ? [options.FolderOf(parse, one)]
                    : GroupFolder.All(options.DirectoryOf(parse));
                groups = [.. folders.Select(one => (one.Name, StatusOf(one)))];
                return groups.Length > 0 && groups.All(one => one.Status.IsProtected);
            }
        });
        return command;
    }

    /// <summary>A group that cannot be read is not known to be protected.</summary>
    public static GroupStatus StatusOf(GroupFolder folder)
    {
        try
        {
            return folder.Forbidden is { } why ? Unknown(why)
                : folder.Exists ? GroupStatus.Read(folder, DateTimeOffset.UtcNow)
                : Unknown($"'{folder.Root}' does not exist. See 'ccrctl artemis list --dir "
                    + $"{ShellWord.Quoted(Path.GetFullPath("../..", folder.Root))}', or specify another --dir.");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return Unknown($"The status cannot be read: {failed.Message}");
        }

        static GroupStatus Unknown(string why) => new("none", [new(StatusProblem.Server, why)], []);
    }

    /// <summary>The verdict, without its reasons.</summary>
    public static string Line(string group, GroupStatus status)
    {
        DateTimeOffset since = DateTimeOffset.FromUnixTimeMilliseconds(status.SinceMs);
        return $"{group}: {(status.IsProtected ? "" : "not ")}protected" + (status.SinceMs == 0 ? "." : string.Create(
            CultureInfo.InvariantCulture,
            $" since {since:yyyy-MM-dd HH:mm:ss} UTC ({ArtemisOptions.Age(DateTimeOffset.UtcNow - since)})."));
    }

    public static JsonObject Json(string group, GroupStatus status) => new()
    {
        ["group"] = group,
        ["protected"] = status.IsProtected,
        ["sinceMs"] = status.SinceMs == 0 ? null : status.SinceMs,
        ["role"] = status.Role,
        ["problems"] = JsonForms.Array(
            status.Problems, one => new JsonObject { ["kind"] = one.Kind, ["text"] = one.Text }),
        ["notes"] = JsonForms.Array(status.Notes, one => JsonValue.Create(one)),
    };

    private static void Print(
        ArtemisOptions options, ParseResult parse, (string Name, GroupStatus Status)[] groups, bool isProtected)
    {
        if (options.Context.WantsJson(parse))
        {
            options.Terminal.Json(new JsonObject
            {
                ["protected"] = isProtected,
                ["groups"] = JsonForms.Array(groups, one => Json(one.Name, one.Status)),
            });
            return;
        }

        foreach (string line in groups.SelectMany(one => Lines(one.Name, one.Status))
            .DefaultIfEmpty($"There are no groups in {options.DirectoryOf(parse)}."))
        {
            options.Terminal.Output.WriteLine(line);
        }
    }

    private static IEnumerable<string> Lines(string group, GroupStatus status) =>
    [
        Line(group, status) + (status.Role is "primary" or "backup" ? $" This node is the {status.Role}." : ""),
        .. status.Problems.Select(one => $"  {one.Text}"), .. status.Notes.Select(one => $"  Note: {one}"),
    ];
}
