using System.CommandLine;
using Ccr.Ccrctl.Store;

namespace Ccr.Ccrctl.Commands;

/// <summary>Where a command goes if CCR_STORE is set, and neither --data nor --store names its target.</summary>
internal enum TargetRule
{
    /// <summary>To the store, as status does.</summary>
    Store,

    /// <summary>To a node. It cannot use a store.</summary>
    Node,

    /// <summary>To neither: its arguments name what it works on.</summary>
    None,
}

/// <summary>The table that chooses the target of every command.</summary>
internal static class Targets
{
    /// <summary>
    /// A row covers its subcommands. A command without a row follows status if it has --store, and else needs a node.
    /// </summary>
    private static readonly Dictionary<string, TargetRule> Rules = new(StringComparer.Ordinal)
    {
        ["sql"] = TargetRule.None,
        ["parked"] = TargetRule.None,
        ["decode"] = TargetRule.None,
        ["encode"] = TargetRule.None,
        ["service"] = TargetRule.None,
        ["artemis"] = TargetRule.None,
    };

    public static TargetRule RuleOf(ParseResult parse) => RuleOf(parse.CommandResult.Command);

    public static TargetRule RuleOf(Command command) =>
        command is RootCommand ? TargetRule.None
        : Rules.TryGetValue(NameOf(command).Split(' ')[0], out TargetRule rule) ? rule
        : command.Options.Any(option => option.Name == StoreOptions.Name) ? TargetRule.Store
        : TargetRule.Node;

    /// <summary>The words that select a command, such as "databases add".</summary>
    public static string NameOf(Command command) => command.Parents.OfType<Command>().FirstOrDefault() switch
    {
        null or RootCommand => command.Name,
        Command parent => $"{NameOf(parent)} {command.Name}",
    };

    /// <summary>The warning of a command that goes elsewhere, while status reads the store.</summary>
    public static string Warning(ParseResult parse, string target) =>
        $"ccrctl: warning: this goes to {target}, and not to the store in {StoreOptions.Variable}"
        + RuleOf(parse) switch
        {
            TargetRule.Node => ", which this command cannot use. Choose a node with --data.",
            _ => $", whose IDs may be the same. Choose with{StoreOptions.FromVariable} or --data.",
        };

    /// <summary>Explains a command line that gives --store to a command for nodes. Null for any other.</summary>
    public static string? StoreObjection(ParseResult parse, string[] args) =>
        RuleOf(parse) == TargetRule.Node && parse.CommandResult.Command.Action is not null
        && Array.Exists(args, word => word.Split('=')[0] == StoreOptions.Name)
            ? $"'{NameOf(parse.CommandResult.Command)}' cannot use {StoreOptions.Name}. It needs a node, or the "
                + "directory of a replica: name one with --data DIR."
            : null;
}
