using System.Text.Json.Nodes;
using Ccr.Released.Tests;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>The transactions and the files at the nodes of an <see cref="OriginalMachine"/>.</summary>
internal static class NodeViews
{
    /// <summary>Reads a file of the archive. Unlike .NET, cat ignores the lock of a prepared branch.</summary>
    internal static async Task<string> ReadAsync(this OriginalMachine machine, string name) =>
        (await new TestCommand(["cat", machine.PathOf(name)]).RunAsync()).Text;

    /// <summary>Each transaction as its ID and its outcome, followed by the kinds of its damage.</summary>
    private static async Task<string[]> ListAsync(this OriginalMachine machine, string node) =>
    [
        .. JsonNode.Parse((await machine.AskAsync(node, "list", "--json")).Output)!["actions"]!.AsArray()
            .Select(one => $"{one!["action"]} {one["outcome"]}"
                + string.Concat(one["damages"]!.AsArray().Select(damage => $", {damage!["kind"]}")))
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>Waits until the node lists exactly those transactions.</summary>
    internal static Task ListsAsync(this OriginalMachine machine, string node, params string[] expected)
    {
        string[] listed = [];
        return Until.TrueAsync(
            async () => (listed = await machine.ListAsync(node)).SequenceEqual(expected),
            () => $"{node} lists: {string.Join("; ", listed)}", Wait.Limit * 4);
    }
}
