using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl check. Its first line and its exit codes are those of a Nagios or Icinga plugin.</summary>
internal static class CheckCommand
{
    public const string ExitCodeHelp = """
        Exit codes:
          0  no problem
          1  warning
          2  critical
          3  unknown: the node cannot be reached, a check could not run,
             or the command line is wrong

        """;

    public static Command Create(CommandContext context)
    {
        Option<bool> all = new("--all") { Description = "also check all other nodes, through this one" };
        Command command = new("check", "List each problem with its cause and the first command to run") { all };
        StoreOptions store = new(context);
        store.AddTo(command, hasSlot: false);
        command.SetAction(async (parse, cancellation) =>
        {
            NodeHealth report;
            try
            {
                bool withPeers = parse.GetValue(all);
                if (withPeers && store.AreIn(parse))
                {
                    throw new CommandFailedException(
                        ExitCodes.Usage, $"--all asks nodes, and {StoreOptions.Name} reads a store. Use one of them.");
                }

                report = !withPeers && store.Of(parse) is { } request
                    ? await StoreCheck.RunAsync(request, cancellation)
                    : await OfNodesAsync(await context.ManagersAsync(parse, cancellation), withPeers, cancellation);
            }
            catch (Exception e) when (e is CommandFailedException or IOException or UnauthorizedAccessException)
            {
                report = Failed("", e.Message, "");
            }

            Print(context.Terminal, report, context.WantsJson(parse));
            return (int)(Enum.IsDefined(report.Level) ? report.Level : HealthLevel.Unknown);
        });
        return command;
    }

    private static async Task<NodeHealth> OfNodesAsync(
        IReadOnlyList<NodeLayout> nodes, bool withPeers, CancellationToken cancellation)
    {
        NodeHealth[] reports = await Task.WhenAll(nodes.Select(node => OfNodeAsync(node, withPeers, cancellation)));
        if (withPeers)
        {
            return HealthFindings.Merge(reports);
        }

        HealthFindings all = new(string.Join(", ", reports.Select(one => one.Node)), null);
        Array.ForEach(reports, all.Include);
        return all.ToReport();
    }

    private static async Task<NodeHealth> OfNodeAsync(NodeLayout node, bool withPeers, CancellationToken cancellation)
    {
        try
        {
            await using OperatorClient manager = await OperatorClient.ConnectAsync(node, cancellation);
            return await (withPeers ? manager.HealthOfAllAsync(cancellation) : manager.HealthAsync(cancellation));
        }
        catch (CommandFailedException e)
        {
            bool isDown = e.ExitCode == ExitCodes.Unreachable;
            return Failed(Path.GetFileName(node.Root), e.Message, isDown ? "ccrctl service status" : "");
        }
    }

    private static NodeHealth Failed(string node, string cause, string command) =>
        new(0, node, [ProblemTable.CheckFailed.Of("", cause, command)], []);

    internal static void Print(Terminal terminal, NodeHealth report, bool wantsJson)
    {
        if (wantsJson)
        {
            terminal.Json(new JsonObject
            {
                ["node"] = report.Node,
                ["level"] = Words.Of(report.Level),
                ["problems"] = JsonForms.Array(report.Problems, JsonForms.Of),
                ["readings"] = JsonForms.Array(report.Readings, one =>
                    new JsonObject { ["name"] = one.Name, ["subject"] = one.Subject, ["value"] = one.Value }),
            });
            return;
        }

        string kinds = string.Join(", ", report.Problems.Select(one => one.Kind).Distinct());
        terminal.Line($"{Words.Of(report.Level).ToUpperInvariant()} {report.Node}".TrimEnd()
            + $": {(kinds.Length == 0 ? "no problems" : kinds)}");
        foreach (HealthProblem problem in report.Problems)
        {
            bool isNodeNamed = problem.Node == report.Node || (terminal.DrawsTables && problem.Node == problem.Subject);
            terminal.Output.WriteLine();
            terminal.Line($"{Words.Of(problem.Level)}: {problem.Kind} {problem.Subject}".TrimEnd()
                + (isNodeNamed ? "" : $" at {problem.Node}"));
            terminal.Line($"  {problem.Cause}");
            if (problem.Command.Length > 0)
            {
                terminal.Line($"  Run: {AsInvoked(problem.Command)}");
            }
        }

        PrintConsumers(terminal, report.Readings);
    }

    private static void PrintConsumers(Terminal terminal, IReadOnlyList<HealthReading> readings)
    {
        foreach (HealthReading consumer in readings.Where(one => one.Name == ReadingNames.ConsumerSubscribed))
        {
            terminal.Output.WriteLine();
            terminal.Line($"consumer of {consumer.Subject}: {(consumer.Value > 0 ? "subscribed" : "waiting")}");
            terminal.Line(
                $"  Parked: {Of(ReadingNames.ConsumerParked)}. Duplicates: {Of(ReadingNames.ConsumerDuplicates)}.");

            string Of(string name) =>
                readings.FirstOrDefault(one => one.Name == name && one.Subject == consumer.Subject) is { } reading
                    ? $"{reading.Value}"
                    : "unknown";
        }
    }

    private static string AsInvoked(string command) => command.StartsWith("ccrctl ", StringComparison.Ordinal)
        ? CommandLine.InvokedAs + command["ccrctl".Length..]
        : command;
}
