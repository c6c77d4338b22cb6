using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Charts;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl trace ID.</summary>
internal static class TraceCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string> id = CommandContext.ActionArgument();
        Command command =
            new("trace", "Show the sequence chart of a transaction across all its nodes") { id };
        command.SetAction(async (parse, cancellation) =>
        {
            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            AtomicActionId action = CommandContext.ActionOf(parse, id, manager.Identity.Node);
            Trace trace = await manager.TraceAsync(action, cancellation);
            if (trace.Events.Count == 0)
            {
                throw trace.Missing.Count == 0
                    ? new CommandFailedException(
                        ExitCodes.Refused,
                        $"Nothing is recorded of {action}: it is unknown, or its trace was overwritten.")
                    : new CommandFailedException(
                        ExitCodes.Unreachable,
                        $"No trace of {action} was found, but {string.Join(", ", trace.Missing)} did not answer in "
                        + "time. Try again.");
            }

            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject
                {
                    ["action"] = action.ToString(),
                    ["events"] = JsonForms.Array(TraceOrder.Of(trace.Events), JsonForms.Of),
                    ["missing"] = JsonForms.Array(trace.Missing, n => n.Value),
                });
            }
            else
            {
                Terminal terminal = context.Terminal;
                terminal.Output.Write(SequenceChart.Render(
                    trace.Events.Select(Shown), terminal.DrawsTables ? terminal.Console.Profile.Width : int.MaxValue));
            }

            if (trace.Missing.Count > 0)
            {
                context.Terminal.Error.WriteLine($"No answer from {string.Join(", ", trace.Missing)}.");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static TraceEvent Shown(TraceEvent one) => one with
    {
        From = Printable.Of(one.From),
        To = Printable.Of(one.To),
        What = Printable.Of(one.What),
    };
}
