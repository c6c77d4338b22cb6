using System.CommandLine;
using Ccr.Ccrctl.Commands;

namespace Ccr.Ccrctl.Store;

/// <summary>The options with which a command reads a log store in a database instead of asking a node.</summary>
internal sealed class StoreOptions(CommandContext context)
{
    public const string Name = "--store", Variable = "CCR_STORE";

    private readonly Option<string?> _store = new(Name)
    {
        Description = "read the replicas' logs in this database: a connection string, a URL, or '-' for the standard "
            + $"input; else ${Variable}",
        HelpName = "STRING",
    };

    private readonly Option<string?> _kind = new("--kind")
    {
        Description = "the store's kind, unless it is a URL: postgresql (the default), mariadb or mysql",
        HelpName = "KIND",
    };

    private readonly Option<string?> _slot = new("--slot")
    {
        Description = "only this slot of the store",
        HelpName = "NAME",
    };

    /// <summary>Hides connection strings in a message of the parser, which repeats the words that it rejects.</summary>
    public static string Hide(string message, string[] args) => args
        .Where(word => word.Contains('=', StringComparison.Ordinal) || word.Contains('@', StringComparison.Ordinal))
        .Where(_ => Array.Exists(args, word => word.StartsWith(Name, StringComparison.Ordinal)))
        .SelectMany(word => word.StartsWith(Name, StringComparison.Ordinal) && word.Length > Name.Length + 1
            ? [word, word[(Name.Length + 1)..]]
            : new[] { word })
        .OrderByDescending(word => word.Length)
        .Aggregate(message, (text, word) => text.Replace(word, "...", StringComparison.Ordinal));

    public void AddTo(Command command, bool hasSlot = true)
    {
        command.Add(_store);
        command.Add(_kind);
        if (hasSlot)
        {
            command.Add(_slot);
        }
    }

    /// <summary>Null when the command is meant for a node. An option wins over a variable.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="directory">A directory that it names in another way than by --data.</param>
    public StoreRequest? Of(ParseResult parse, string? directory = null)
    {
        string? text = parse.GetValue(_store);
        bool namesNode = !string.IsNullOrEmpty(directory ?? parse.GetValue(context.Data));
        if (text is not null && namesNode)
        {
            throw new CommandFailedException(ExitCodes.Usage, $"Name either a directory or {Name}, not both.");
        }

        text = text == "-" ? context.Terminal.Input.ReadToEnd().TrimStart('\uFEFF').Trim() : text;
        if (text is not null && string.IsNullOrWhiteSpace(text))
        {
            throw new CommandFailedException(ExitCodes.Usage, $"The connection string of {Name} is empty.");
        }

        text ??= namesNode ? null : context.Terminal.Variable(Variable);
        (string? kind, string? slot) = (parse.GetValue(_kind), parse.GetValue(_slot));
        return !string.IsNullOrEmpty(text) ? new StoreRequest(context.Terminal, text, kind)
            {
                Slot = slot,
                IsFromVariable = parse.GetValue(_store) is null,
                WantsJson = context.WantsJson(parse),
            }
            : kind is null && slot is null ? null
            : throw new CommandFailedException(ExitCodes.Usage, $"--kind and --slot need {Name} or {Variable}.");
    }
}

/// <summary>One command's use of a store. It is no record, so that nothing prints the connection string.</summary>
internal sealed class StoreRequest(Terminal terminal, string connection, string? kind)
{
    public Terminal Terminal { get; } = terminal;

    /// <summary>As it was typed, or null.</summary>
    public string? Kind { get; } = kind;

    /// <summary>Null: all slots.</summary>
    public string? Slot { get; init; }

    public bool IsFromVariable { get; init; }

    public bool WantsJson { get; init; }

    public Task<ReadOnlyDatabase> ConnectAsync(CancellationToken cancel) =>
        ReadOnlyDatabase.ConnectAsync("The store", connection, Kind, cancel);
}
