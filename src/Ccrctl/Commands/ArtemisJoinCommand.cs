using System.CommandLine;
using System.Diagnostics;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis join: one more program for a group that runs.</summary>
internal static class ArtemisJoinCommand
{
    public static Command Create(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Argument<string[]> program = new("COMMAND")
        {
            Description = "the program and its arguments, behind --",
            Arity = ArgumentArity.OneOrMore,
        };
        Command command = new("join", "Adds a program to a group that runs; its exit code is passed on")
        {
            name, program,
        };
        command.SetAction((parse, cancellation) => JoinHereAsync(
            options.ExistingOf(parse, parse.GetRequiredValue(name)), parse.GetRequiredValue(program), cancellation));
        return command;
    }

    private static async Task<int> JoinHereAsync(GroupFolder folder, string[] words, CancellationToken cancellation)
    {
        if (JacketFiles.Complaint() is { } complaint)
        {
            throw new CommandFailedException(ExitCodes.Refused, complaint);
        }

        try
        {
            using Process process = await GroupJoin.StartAsync(folder, words, cancellation);
            using ProgramSignals signals = new(() => process);
            await process.WaitForExitAsync(CancellationToken.None);
            return process.ExitCode;
        }
        catch (IOException failed)
        {
            throw new CommandFailedException(ExitCodes.Refused, failed.Message, failed);
        }
    }
}
