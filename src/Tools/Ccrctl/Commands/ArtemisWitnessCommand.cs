using System.CommandLine;
using Ccr.Artemis;
using Ccr.Client;
using Ccr.Common.Utilities;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis witness: the third node that a primary and its backup ask.</summary>
internal static class ArtemisWitnessCommand
{
    public static Command Create(ArtemisOptions options)
    {
        Option<string> listen = ArtemisOptions.ListenOption("the address that receives claims from other nodes");
        Option<string?> host = ArtemisOptions.HostOption();
        Command command = new("witness", "Decides whether a primary or its backup continues, for any group (--data)")
        {
            listen, host,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            string node = options.NodeOf(parse) ?? throw new CommandFailedException(
                ExitCodes.Usage, "A witness needs a node. Specify its data directory with --data.");
            try
            {
                await using WitnessServer server = await WitnessServer.StartAsync(
                    node, parse.GetRequiredValue(listen), ArtemisOptions.HostOf(parse, host),
                    new DelegateLogger(line => Log(options.Terminal, line)), cancellation);
                await server.Registered.WaitAsync(cancellation);
                options.Terminal.Output.WriteLine($"{server.Name} listens on {server.Address}.");
                await Task.Delay(Timeout.InfiniteTimeSpan, cancellation);
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                // It is told to stop.
            }
            catch (Exception failed) when (failed is IOException or CcrManagerLostException or CcrRefusedException
                or UnauthorizedAccessException or FormatException)
            {
                throw new CommandFailedException(
                    failed is CcrManagerLostException ? ExitCodes.Unreachable : ExitCodes.Refused, failed.Message,
                    failed);
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static void Log(Terminal terminal, string line)
    {
        try
        {
            terminal.Error.WriteLine(line);
        }
        catch (IOException)
        {
            // The log may be on the full disk that the witness is about to report.
        }
    }
}
