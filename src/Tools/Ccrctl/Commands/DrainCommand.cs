using System.CommandLine;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl drain: rejects new transactions, and waits until the node can be switched off.</summary>
internal static class DrainCommand
{
    private const int PollMs = 250;

    public static Command Create(CommandContext context)
    {
        Option<bool> cancel = new("--cancel") { Description = "accept new transactions again" };
        Option<string?> timeout = new("--timeout")
        {
            Description = "how long to wait for open transactions, such as 30s (default: 2min)",
            HelpName = "TIME",
        };
        Command command = new("drain", "Reject new transactions, and wait until it is safe to switch the node off")
        {
            cancel, timeout,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            TimeSpan limit =
                TimeSpan.FromMilliseconds(ArtemisOptions.MillisecondsOf(parse.GetValue(timeout) ?? "2min", parse));
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            bool drains = !parse.GetValue(cancel);
            if (drains)
            {
                RequireNoGroup(await manager.HealthAsync(cancellation));
            }

            await manager.DrainAsync(drains, cancellation);
            string[] waiting = drains ? await WaitAsync(manager, limit, context.Terminal, cancellation) : [];
            string node = manager.Identity.Node.Value;
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject
                {
                    ["node"] = node,
                    ["draining"] = drains,
                    ["safe"] = drains && waiting.Length == 0,
                    ["waitingFor"] = JsonForms.Array(waiting, one => one),
                });
            }
            else
            {
                context.Terminal.Line(!drains ? $"{node} accepts new transactions."
                    : waiting.Length == 0 ? $"{node} is drained. It is safe to switch it off."
                    : $"{node} rejects new transactions, but it is not safe to switch it off yet.");
                Array.ForEach(waiting, context.Terminal.Line);
            }

            return waiting.Length == 0 ? ExitCodes.Done : ExitCodes.Refused;
        });
        return command;
    }

    /// <summary>A checkpoint is a transaction, and a door holds all output until the next one.</summary>
    private static void RequireNoGroup(NodeHealth report)
    {
        if (report.Readings.FirstOrDefault(one => one.Name == ReadingNames.GroupProtected) is { } group)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"Nothing was done: the ARTEMIS group {group.Subject} uses this node, and a drain would block its "
                + "checkpoints. Stop the group or move it first.");
        }
    }

    /// <summary>Returns what is left when the time is over.</summary>
    private static async Task<string[]> WaitAsync(
        OperatorClient manager, TimeSpan limit, Terminal terminal, CancellationToken cancellation)
    {
        // A report is no snapshot: a transaction can move from its application to the manager between two of its parts.
        long since = Stopwatch.GetTimestamp();
        string[] waiting = [];
        bool wasClear = false, hasTold = false;
        await Poll.UntilAsync(IsOverAsync, TimeSpan.FromMilliseconds(PollMs), TimeProvider.System, cancellation);
        return waiting;

        async ValueTask<bool> IsOverAsync()
        {
            waiting = [.. WaitingFor(await manager.HealthAsync(cancellation))];
            if (waiting.Length == 0 ? wasClear : Stopwatch.GetElapsedTime(since) >= limit)
            {
                return true;
            }

            wasClear = waiting.Length == 0;
            if (!wasClear && !hasTold)
            {
                hasTold = true;
                terminal.Error.WriteLine($"New transactions are rejected. Waiting. {string.Join(' ', waiting)}");
            }

            return false;
        }
    }

    private static IEnumerable<string> WaitingFor(NodeHealth report) =>
        report.Readings.Select(one => one switch
        {
            { Name: ReadingNames.Draining, Value: 0 } => throw new CommandFailedException(
                ExitCodes.Refused, $"Somebody has cancelled the drain: {report.Node} accepts new transactions."),
            { Name: ReadingNames.Open, Value: > 0 } => $"Transactions that are open at the manager: {one.Value}.",
            { Name: ReadingNames.OpenAtClients, Value: > 0 } =>
                $"Transactions that are open in applications: {one.Value}.",
            { Name: ReadingNames.Prepared, Value: > 0 } => $"Branches that are prepared in {one.Subject}: {one.Value}.",
            _ => null,
        }).OfType<string>().Concat(report.Problems.Where(one => one.Kind
            is ProblemKinds.InDoubt or ProblemKinds.Unconfirmed or ProblemKinds.Quarantined
            or ProblemKinds.DatabaseUnreachable or ProblemKinds.StoreUnreachable or ProblemKinds.ManagerFailed
            or ProblemKinds.TakeoverFailed or ProblemKinds.CheckFailed).Select(one => one.Cause));
}
