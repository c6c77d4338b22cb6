using System.CommandLine;
using Ccr.AtomicActionLog;
using Ccr.Ccrctl.Commands;
using Ccr.Client;
using Ccr.Clustering;
using Ccr.Protocol;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Store;

/// <summary>The options with which a command reads a log store instead of asking a node.</summary>
/// <param name="context">The command's terminal and options.</param>
/// <param name="meaning">What the command takes instead of a log store, or null.</param>
internal sealed class StoreOptions(CommandContext context, string? meaning = null)
{
    public const string Name = "--store", Variable = "CCR_STORE";

    /// <summary>Begins a value that names a variable. That keeps the password out of the process list.</summary>
    public const string VariablePrefix = "env:";

    /// <summary>The option in a printed command.</summary>
    public const string FromVariable = $" {Name} {VariablePrefix}{Variable}";

    /// <summary>The value that means the etcd of the node at hand.</summary>
    private const string OfNode = "cluster";

    private readonly Option<string?> _store = new(Name)
    {
        Description = (meaning ?? "use the logs in this store: a database's connection string or URL, etcd's URL, "
            + $"'{OfNode}' for the node's etcd")
            + $", '{VariablePrefix}NAME' for a variable's value, or '-' for the standard input; else ${Variable}",
        HelpName = "STRING",
    };

    private readonly Option<string?> _kind = new("--kind")
    {
        Description = $"the store's kind, unless it is a URL: {new DatabaseKinds().Choices()}; postgresql by default",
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
        .Where(_ => Array.Exists(args, word => word.StartsWith(Name, StringComparison.Ordinal) || word == "parked"))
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
        if (text is not null && namesNode && (text != OfNode || directory is not null))
        {
            throw new CommandFailedException(ExitCodes.Usage, $"Name either a directory or {Name}, not both.");
        }

        string? variable = VariableIn(text);
        text = text == "-" ? context.Terminal.Input.ReadToEnd().Trim()
            : variable is null ? text
            : context.Terminal.Variable(variable) is [_, ..] value ? value
            : throw new CommandFailedException(
                ExitCodes.Usage, $"The variable {variable} is not set: export it with the store's connection string.");
        if (text is not null && string.IsNullOrWhiteSpace(text))
        {
            throw new CommandFailedException(ExitCodes.Usage, $"The connection string of {Name} is empty.");
        }

        text ??= namesNode ? null : context.Terminal.Variable(Variable);
        (string? kind, string? slot) = (parse.GetValue(_kind), parse.GetValue(_slot));
        if (string.IsNullOrEmpty(text))
        {
            return kind is null && slot is null ? null
                : throw new CommandFailedException(ExitCodes.Usage, $"--kind and --slot need {Name} or {Variable}.");
        }

        return new StoreRequest(context.Terminal, text, kind)
        {
            Cluster = ClusterOf(text, parse),
            Slot = slot,
            IsFromVariable = parse.GetValue(_store) is null,
            Variable = variable ?? Variable,
            WantsJson = context.WantsJson(parse),
        };
    }

    /// <summary>True when the command line itself has one of these options.</summary>
    public bool AreIn(ParseResult parse) =>
        (parse.GetValue(_store) ?? parse.GetValue(_kind) ?? parse.GetValue(_slot)) is not null;

    /// <summary>The same as <see cref="Of"/>, or else the node's own slot if its log is in etcd.</summary>
    public StoreRequest? OfLog(ParseResult parse, string? directory) => Of(parse, directory)
        ?? (directory is null && context.Node(parse) is var node && !LogInspector.HasBegun(node.LogDirectory)
            && MemberFile.Read(node) is { } member
                ? new StoreRequest(context.Terminal, OfNode, null)
                {
                    Cluster = new ClusterReader(member.Cluster, node),
                    Slot = member.Node,
                    WantsJson = context.WantsJson(parse),
                }
                : null);

    /// <summary>Null unless the value is "env:NAME". A mistyped connection string never counts as a name.</summary>
    public static string? VariableIn(string? text) =>
        text is not null && text.StartsWith(VariablePrefix, StringComparison.Ordinal)
        && text[VariablePrefix.Length..] is [_, ..] name && !name.AsSpan().ContainsAny("=@:/")
            ? name
            : null;

    /// <summary>Null for a database. A URL gets its credentials from the variables that a node would read.</summary>
    private ClusterReader? ClusterOf(string text, ParseResult parse)
    {
        if (text == OfNode)
        {
            NodeLayout node = context.LocalNode(parse);
            return MemberFile.Read(node) is { } member ? new ClusterReader(member.Cluster, node)
                : throw new CommandFailedException(ExitCodes.Usage, $"The node in {node.Root} is in no cluster.");
        }

        if (text.Split("://")[0].ToUpperInvariant() is not ("HTTP" or "HTTPS"))
        {
            return null;
        }

        string? Setting(string name) =>
            context.Terminal.Variable($"CCR_CLUSTER__{name}") is [_, ..] value ? value : null;
        ClusterOptions options = new()
        {
            Etcd = [text],
            CaFile = Setting("CAFILE"),
            CertificateFile = Setting("CERTIFICATEFILE"),
            KeyFile = Setting("KEYFILE"),
            User = Setting("USER"),
            Password = Setting("PASSWORD"),
        };
        options.Name = Setting("NAME") ?? options.Name;
        try
        {
            return new ClusterReader(options.Check(), null);
        }
        catch (ArgumentException e)
        {
            throw new CommandFailedException(ExitCodes.Usage, e.Message, e);
        }
    }
}

/// <summary>One command's use of a store. It is no record, so that nothing prints the connection string.</summary>
internal sealed class StoreRequest(Terminal terminal, string connection, string? kind)
{
    public Terminal Terminal { get; } = terminal;

    /// <summary>As it was typed, or null.</summary>
    public string? Kind { get; } = kind;

    /// <summary>Null for a store in a database.</summary>
    public ClusterReader? Cluster { get; init; }

    /// <summary>Null: all slots.</summary>
    public string? Slot { get; init; }

    public bool IsFromVariable { get; init; }

    /// <summary>The variable that a printed command reads the connection string from.</summary>
    public string Variable { get; init; } = StoreOptions.Variable;

    public bool WantsJson { get; init; }

    /// <summary>The options that repeat this request in a printed command. They never contain the password.</summary>
    public string AdviceOptions =>
        (IsFromVariable ? "" : $" --store {ShellWord.Quoted(StoreOptions.VariablePrefix + Variable)}")
        + (Kind is null ? "" : $" --kind {ShellWord.Quoted(Kind)}");

    public Task<ReadOnlyDatabase> ConnectAsync(CancellationToken cancel) => Cluster is null
        ? ReadOnlyDatabase.ConnectAsync(ReadOnlyDatabase.Store, connection, Kind, cancel)
        : throw new CommandFailedException(
            ExitCodes.Usage,
            "This command reads only a store in a database. For etcd, see 'ccrctl cluster --cluster ETCD-URL'.");

    /// <summary>Null for a store in etcd.</summary>
    public async Task<ReadOnlyDatabase?> ConnectUnlessClusterAsync(CancellationToken cancel) =>
        Cluster is null ? await ConnectAsync(cancel) : null;
}
