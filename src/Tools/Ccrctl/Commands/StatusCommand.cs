using System.CommandLine;
using System.Globalization;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl status.</summary>
internal static class StatusCommand
{
    /// <summary>The counters that a terminal shows unasked.</summary>
    private static readonly Dictionary<string, string> Summary = new()
    {
        ["live"] = "open",
        ["inDoubt"] = "in doubt",
        ["committed"] = "committed",
        ["rolledBack"] = "rolled back",
        ["recovered"] = "recovered",
        ["damaged"] = "damaged",
    };

    public static Command Create(CommandContext context)
    {
        Command command = new(
            "status", "Show the manager's identity, counters, Servers and peers, or a store's slots");
        StoreOptions store = new(context);
        store.AddTo(command);
        Option<bool> counters = new("--counters") { Description = "show all counters of a node, as in a pipe" };
        command.Add(counters);
        command.SetAction(async (parse, cancellation) =>
        {
            if (store.Of(parse) is { } request)
            {
                return await StoreStatus.RunAsync(request, cancellation);
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            Status status = await manager.StatusAsync(cancellation);
            DatabaseStates databases = await DatabaseStates.OfAsync(manager, status, cancellation);
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(JsonForms.Of(status, databases));
            }
            else
            {
                Print(context.Terminal, status, databases, parse.GetValue(counters));
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static void Print(Terminal terminal, Status status, DatabaseStates databases, bool allCounters)
    {
        terminal.Output.WriteLine(
            $"node {status.Identity.Node}, epoch {status.Identity.Epoch}, log {status.Identity.Log}, "
            + $"version {status.Version}");
        terminal.Output.WriteLine(
            $"up {Words.Age(status.UpMs)}, {status.Lanes} lanes, listens for its peers at {status.Address}");
        PrintCounters(terminal, status, allCounters || !terminal.DrawsTables);
        terminal.Table(
            ["Server", "kind", "start", "state"],
            status.Servers.Select(s => new[]
            {
                s.Server, s.Kind, s.Incarnation.ToString(CultureInfo.InvariantCulture),
                databases.Answers(s.Server) == false ? DatabaseStates.NoAnswer
                    : s.Connected ? "connected"
                    : "not connected",
            }),
            "No Servers.");
        terminal.Table(
            ["peer", "epoch", "address", "state", "version"],
            status.Peers.Select(p => new[]
            {
                p.Identity.Node.Value, p.Identity.Epoch.ToString(CultureInfo.InvariantCulture), p.Address, p.State,
                p.Version ?? "",
            }),
            "No peers.");
        databases.Remark(terminal);
    }

    private static void PrintCounters(Terminal terminal, Status status, bool all)
    {
        terminal.Table(
            [all ? "count" : "transactions", "value"],
            status.Counters.Where(c => all || Summary.ContainsKey(c.Name))
                .Select(c => new[] { all ? c.Name : Summary[c.Name], c.Value.ToString(CultureInfo.InvariantCulture) }),
            "No counts.");
        if (!all && status.Counters.Any(c => c is { Name: "logFull" or "draining", Value: > 0 }))
        {
            terminal.Line("The node takes no new transactions. The command 'check' says why.");
        }
    }
}
