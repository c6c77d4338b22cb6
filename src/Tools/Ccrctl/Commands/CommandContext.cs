using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using Ccr.AtomicActionLog;
using Ccr.Ccrctl.Nodes;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>What every command shares: its terminal, and the options --data and --json.</summary>
internal sealed class CommandContext(Terminal terminal)
{
    private bool _hasWarned;

    public Terminal Terminal { get; } = terminal;

    public Option<string?> Data { get; } = new("--data")
    {
        Description = $"the directory of a node or an application; else ${NodeChoice.Variable}, ., ./data, the one "
            + "node in ./data, a running application, or the installed node",
        HelpName = "DIR",
        Recursive = true,
    };

    public Option<bool> Json { get; } = new("--json")
    {
        Description = "print JSON",
        Recursive = true,
    };

    public bool WantsJson(ParseResult parse) => parse.GetValue(Json);

    /// <summary>Repeats the command line's --data in a printed command. Empty if it has none.</summary>
    public string DataOption(ParseResult parse) =>
        parse.GetValue(Data) is [_, ..] directory ? $" --data {ShellWord.Quoted(directory)}" : "";

    /// <summary>The target of a command that works on a node's directory. It says if status goes elsewhere.</summary>
    public NodeLayout Node(ParseResult parse)
    {
        NodeLayout node = Announced(parse, LocalNode(parse));
        if (!NodeChoice.HasCandidate(parse.GetValue(Data)) && EmbeddedManagers.OfUser().FirstOrDefault() is { } other)
        {
            Warn($"ccrctl: warning: this goes to the installed node in {node.Root}, and not to the application in "
                + $"{other.Root}. Choose with --data.");
        }

        return node;
    }

    /// <summary>The same without a warning, for a command that only takes its settings from there.</summary>
    public NodeLayout LocalNode(ParseResult parse) =>
        NodeChoice.HasCandidate(parse.GetValue(Data)) ? NodeChoice.Of(parse.GetValue(Data))
        : Terminal.Variable(Store.StoreOptions.Variable) is not [_, ..]
            ? NodeChoice.Of(Terminal.IsOfProcess ? SystemServices.NodeSettings.InstalledData() : null)
            : throw new CommandFailedException(ExitCodes.Usage, NodeChoice.NoneNamed)
            {
                MoreLines = ["This command cannot use CCR_STORE. It needs a node, or the directory of a replica."],
            };

    /// <summary>The node that is meant, or else the running managers of the application that is.</summary>
    public async Task<IReadOnlyList<NodeLayout>> ManagersAsync(ParseResult parse, CancellationToken cancellation) =>
        await EmbeddedAsync(parse, cancellation) is [_, ..] found
            ? [.. found.Select(one => Announced(parse, one.Node))]
            : [Announced(parse, LocalNode(parse))];

    /// <summary>The same, for a command that works on one manager.</summary>
    public async Task<NodeLayout> ManagerAsync(ParseResult parse, CancellationToken cancellation)
    {
        (NodeLayout Node, string Name)[] found = await EmbeddedAsync(parse, cancellation);
        string[] choices = [.. found.Select(one => $"--data {ShellWord.Quoted(one.Node.Root)} ({one.Name})")];
        if (found is [var only])
        {
            Terminal.Error.WriteLine($"ccrctl: using {choices[0]}");
            return Announced(parse, only.Node);
        }

        return found.Length == 0 ? Announced(parse, LocalNode(parse))
            : throw new CommandFailedException(ExitCodes.Usage, "Several managers are running. Choose one:")
            {
                MoreLines = [.. choices.Select(one => $"  {one}")],
            };
    }

    public async Task<OperatorClient> ConnectAsync(ParseResult parse, CancellationToken cancellation)
    {
        NodeLayout node = await ManagerAsync(parse, cancellation);
        try
        {
            return await OperatorClient.ConnectAsync(node, cancellation);
        }
        catch (CommandFailedException down) when (down.ExitCode == ExitCodes.Unreachable
            && parse.CommandResult.Command.Name is "show" or "trace" && LogInspector.HasBegun(node.LogDirectory))
        {
            throw new CommandFailedException(down.ExitCode, down.Message, down)
            {
                MoreLines =
                [
                    $"Its log has its decisions: {CommandLine.InvokedAs} log dump --data {ShellWord.Quoted(node.Root)}",
                ],
            };
        }
    }

    /// <summary>An argument that names an action: "tokyo:3.42", or "3.42" for one that this node owns.</summary>
    public static Argument<string> ActionArgument() => new("ID")
    {
        Description = "the transaction ID, as list prints it: tokyo:3.42 (or 3.42 for one of this node)",
    };

    public static AtomicActionId ActionOf(ParseResult parse, Argument<string> argument, NodeName owner) =>
        ActionOf(parse.GetRequiredValue(argument), owner);

    public static AtomicActionId ActionOf(string text, NodeName owner) =>
        TryParse(text, owner, out AtomicActionId? action)
            ? action
            : throw new CommandFailedException(
                ExitCodes.Usage, $"'{text}' is not a transaction ID: write it as list does, for example {owner}:3.42.");

    /// <summary>Warns if a command goes to a node, although the variable names a store.</summary>
    private NodeLayout Announced(ParseResult parse, NodeLayout node)
    {
        if (Targets.RuleOf(parse) != TargetRule.None
            && parse.GetValue(Data) is not [_, ..] && Terminal.Variable(Store.StoreOptions.Variable) is [_, ..])
        {
            Warn(Targets.Warning(parse, $"the node in {node.Root}"));
        }

        return node;
    }

    private void Warn(string warning)
    {
        if (!_hasWarned)
        {
            Terminal.Error.WriteLine(warning);
        }

        _hasWarned = true;
    }

    private async Task<(NodeLayout Node, string Name)[]> EmbeddedAsync(ParseResult parse, CancellationToken cancel) =>
        NodeChoice.HasCandidate(parse.GetValue(Data)) ? await EmbeddedManagers.InAsync(LocalNode(parse), cancel)
        : Terminal.IsOfProcess ? await EmbeddedManagers.OfUserAsync(cancel)
        : [];

    private static bool TryParse(string text, NodeName owner, [NotNullWhen(true)] out AtomicActionId? action) =>
        AtomicActionId.TryParse(text.Contains(':', StringComparison.Ordinal) ? text : $"{owner}:{text}", out action);
}
