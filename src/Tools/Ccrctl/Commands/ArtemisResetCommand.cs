using System.CommandLine;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis reset, for a program that keeps crashing.</summary>
internal static class ArtemisResetCommand
{
    public static Command Create(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<bool> resume = new("--resume") { Description = "let it try the last checkpoint again instead" };
        Command command = new("reset", "After repeated crashes, lets the next 'up' start a program from its beginning")
        {
            name, resume,
        };
        command.SetAction(parse =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            if (folder.Server is not null || folder.Crashes < GroupFolder.CrashesMax)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"'{folder.Name}' was not stopped by repeated crashes on this node. Nothing was changed.");
            }

            bool resumes = parse.GetValue(resume);
            folder.LastEnd = resumes ? null : ProgramEnd.Exited;
            if (resumes)
            {
                folder.Crashes = 0;
            }

            return ArtemisStopCommands.Print(options, parse, folder, resumes
                ? $"The next 'up' resumes '{folder.Name}' from its last checkpoint."
                : $"The next 'up' starts '{folder.Name}' from the beginning. Its files are kept, its memory is lost.");
        });
        return command;
    }
}
