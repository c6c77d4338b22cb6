using System.CommandLine;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Common.Time;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis stop and switchover, which the process that serves the group carries out.</summary>
internal static class ArtemisStopCommands
{
    private const int ExitPolls = 500;
    private static readonly TimeSpan ExitPollInterval = TimeSpan.FromMilliseconds(20);

    public static Command Stop(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<bool> terminate = new("--terminate")
        {
            Description = "send SIGTERM instead, so that the next 'up' starts the program from its beginning",
        };
        Command command = new("stop", "Ends a program at a final checkpoint, from which it can be resumed")
        {
            name, terminate,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            int? server = folder.Server;
            string result = await SendAsync(
                folder, parse.GetValue(terminate) ? GroupControl.Terminate : GroupControl.Stop, cancellation);

            // The next command may serve the group at once.
            await Poll.UntilAsync(
                () => server is null || folder.Server != server, ExitPollInterval * ExitPolls, ExitPollInterval,
                TimeProvider.System, cancellation);

            return Print(options, parse, folder, result);
        });
        return command;
    }

    public static Command Switchover(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<bool> acceptLoss = ArtemisRunCommands.AcceptLossOption();
        Command command = new("switchover", "Moves a running program to its backup; run it on the primary")
        {
            name, acceptLoss,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            string[] losses = UncoveredWrites.LossesOfMove(folder);
            if (losses.Length > 0 && !parse.GetValue(acceptLoss) && folder.Member is not null)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"'{folder.Name}' keeps running here. {string.Join(' ', losses)} To move it anyway, repeat the "
                    + $"command with {acceptLoss.Name}.");
            }

            string result = await SendAsync(folder, GroupControl.Switchover, cancellation);
            Array.ForEach(losses, loss => options.Terminal.Error.WriteLine($"ccrctl: Warning: {loss}"));
            return Print(options, parse, folder, result);
        });
        return command;
    }

    private static async Task<string> SendAsync(GroupFolder folder, string request, CancellationToken cancellation)
    {
        try
        {
            return await GroupControl.SendAsync(folder, request, cancellation);
        }
        catch (CheckpointFailedException failed)
        {
            throw new CommandFailedException(ExitCodes.Refused, failed.Message, failed);
        }
        catch (IOException lost)
        {
            throw new CommandFailedException(
                ExitCodes.Unknown, $"{lost.Message} Check 'ccrctl artemis status {folder.InShell}'.", lost);
        }
        catch (SocketException absent)
        {
            GroupStatus status = ArtemisStatusCommand.StatusOf(folder);
            throw status.Role is "backup" or "part"
                ? new CommandFailedException(
                    ExitCodes.Refused,
                    $"This node has only a {status.Role} of '{folder.Name}'. Run the command on the primary.")
                : new CommandFailedException(
                    ExitCodes.Unreachable, $"No server of '{folder.Name}' takes requests. {status.Why}", absent);
        }
    }

    internal static int Print(ArtemisOptions options, ParseResult parse, GroupFolder folder, string result)
    {
        if (options.Context.WantsJson(parse))
        {
            options.Terminal.Json(new JsonObject { ["group"] = folder.Name, ["result"] = result });
        }
        else
        {
            options.Terminal.Output.WriteLine(result);
        }

        return ExitCodes.Done;
    }
}
