using System.CommandLine;
using System.Globalization;
using Ccr.Artemis;
using Ccr.Ccrctl.Nodes;
using Ccr.Client.Settings;
using Ccr.Common.Utilities;
using Ccr.Protocol;

namespace Ccr.Ccrctl.Commands;

/// <summary>What the commands of ccrctl artemis share.</summary>
internal sealed class ArtemisOptions(CommandContext context)
{
    public CommandContext Context { get; } = context;

    public Terminal Terminal => Context.Terminal;

    /// <summary>Set while 'up' runs the steps that it shares with run, restart and backup.</summary>
    public ArtemisService? Service { get; set; }

    public Option<string?> Directory { get; } = new("--dir")
    {
        Description = "the directory of all groups; by default ~/.local/state/ccr/artemis",
        HelpName = "DIR",
    };

    public static Argument<string> GroupArgument() => new("NAME") { Description = "the group, as list prints it" };

    public static Option<string> ListenOption(string where) => new("--listen")
    {
        Description = where + "; a non-loopback address needs certificates",
        HelpName = "ADDRESS:PORT",
        DefaultValueFactory = _ => "127.0.0.1:0",
    };

    public static Option<string?> HostOption() => new("--host")
    {
        Description = "the name or address at which the other node reaches this machine, if not that of --listen",
        HelpName = "HOST",
    };

    public string DirectoryOf(ParseResult parse) =>
        parse.GetValue(Directory) is { } typed ? TypedPath.Expand(typed) : ArtemisFolder.Default;

    /// <summary>The folder of a group, which may be new.</summary>
    public GroupFolder FolderOf(ParseResult parse, string name)
    {
        try
        {
            return new GroupFolder(DirectoryOf(parse), name);
        }
        catch (ArgumentException wrong)
        {
            throw new CommandFailedException(ExitCodes.Usage, wrong.Message, wrong);
        }
    }

    /// <summary>The folder of a group that there has to be.</summary>
    public GroupFolder ExistingOf(ParseResult parse, string name)
    {
        GroupFolder folder = FolderOf(parse, name);
        if (folder.Forbidden is { } why)
        {
            throw new CommandFailedException(ExitCodes.Refused, why);
        }

        return folder.Exists ? folder : throw new CommandFailedException(
            ExitCodes.Refused,
            $"There is no group '{name}' in {DirectoryOf(parse)}. See "
            + $"'ccrctl artemis list --dir {ShellWord.Quoted(DirectoryOf(parse))}', or specify another --dir.");
    }

    /// <summary>The node whose manager decides, where one is named; null: the group's own manager.</summary>
    public string? NodeOf(ParseResult parse)
    {
        string? named = parse.GetValue(Context.Data) ?? Environment.GetEnvironmentVariable(NodeChoice.Variable);
        return string.IsNullOrEmpty(named) ? null : Path.GetFullPath(TypedPath.Expand(named));
    }

    /// <summary>"500ms", "2s", "5min". Warnings go to the error stream of <paramref name="parse"/>.</summary>
    public static int MillisecondsOf(string? text, ParseResult? parse = null) =>
        (int)Measure(text, Quantity.Duration, int.MaxValue, parse);

    /// <summary>"512MiB", "4GiB". Warnings go to the error stream of <paramref name="parse"/>.</summary>
    public static long OctetsOf(string? text, ParseResult? parse = null) =>
        Measure(text, Quantity.Size, long.MaxValue, parse);

    public static string? HostOf(ParseResult parse, Option<string?> host) => parse.GetValue(host) is { } typed
        ? TypedAddress.Host(typed, host.Name, WarningsOf(parse))
        : null;

    public static int KeepOf(ParseResult parse, Option<int> keep)
    {
        int count = parse.GetValue(keep);
        if (count < 1)
        {
            Warn(parse, $"{keep.Name} is {count}, and is taken as 1: write 1 or more.");
        }

        return Math.Max(1, count);
    }

    public static string[] FoldersOf(ParseResult parse, Option<string[]> folders) =>
    [
        .. (parse.GetValue(folders) ?? []).Select(
            typed => Path.GetFullPath(TypedPath.Expand(typed, folders.Name, WarningsOf(parse)))),
    ];

    public static string Size(long octets) => octets switch
    {
        < 1 << 10 => $"{octets} B",
        < 1 << 20 => string.Create(CultureInfo.InvariantCulture, $"{octets / 1024.0:F1} KiB"),
        < 1 << 30 => string.Create(CultureInfo.InvariantCulture, $"{octets / 1048576.0:F1} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{octets / 1073741824.0:F2} GiB"),
    };

    /// <summary>"12 s", "3 min", "5 h", "2 d": what it says in one look.</summary>
    public static string Age(TimeSpan age) => age switch
    {
        { TotalSeconds: < 120 } => $"{Math.Max(0, (long)age.TotalSeconds)} s",
        { TotalMinutes: < 120 } => $"{(long)age.TotalMinutes} min",
        { TotalHours: < 48 } => $"{(long)age.TotalHours} h",
        _ => $"{(long)age.TotalDays} d",
    };

    public static string Pause(long ns) =>
        string.Create(CultureInfo.InvariantCulture, $"{ns / 1e6:F2} ms");

    private static long Measure(string? text, Quantity quantity, long max, ParseResult? parse)
    {
        if (text is null)
        {
            return 0;
        }

        if (quantity.Read(text, out string? ambiguity) is not (> 0 and double value))
        {
            throw new CommandFailedException(ExitCodes.Usage, $"'{text}' is not {quantity.Form}.");
        }

        long taken = value < max ? (long)value : max;
        if (parse is not null && (value > max ? "that is the limit" : ambiguity) is { } why)
        {
            Warn(parse, $"'{text}' is taken as {taken} {quantity.Unit}; {why}.");
        }

        return taken;
    }

    private static DelegateLogger WarningsOf(ParseResult parse) => new(warning => Warn(parse, warning));

    private static void Warn(ParseResult parse, string warning) =>
        parse.InvocationConfiguration.Error.WriteLine($"ccrctl: warning: {warning}");
}
