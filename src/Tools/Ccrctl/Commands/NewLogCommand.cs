using System.CommandLine;
using System.Globalization;
using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Client;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl node new-log: the way on for a node whose log is lost or an old copy. What is left of the old log is set
/// aside, and the node's file Server forgets whom it served.
/// </summary>
internal static class NewLogCommand
{
    // What the file Server keeps of the manager that it served (SEM-6).
    private const string ManagerSeen = "manager";

    public static Command Create(CommandContext context)
    {
        Confirmation confirmation = new();
        Command command = new(
            "new-log", "Give a stopped node a new log, if its log is lost or an old copy (asks twice)");
        confirmation.AddTo(command);
        command.SetAction(parse =>
        {
            NodeLayout layout = context.Node(parse);
            confirmation.Require(
                parse, context.Terminal,
                $"The log in {layout.LogDirectory} will be moved aside. {Held(layout)}Its decisions can then no longer "
                + "be queried: its branches, here and at other nodes, stay in doubt until an operator resolves them.",
                Path.GetFileName(layout.Root), "begin");
            try
            {
                Tell(context, BeginNew(layout));
                return ExitCodes.Done;
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCodes.Refused, failed.Message);
            }
        });
        return command;
    }

    private static void Tell(CommandContext context, string? aside)
    {
        string old = aside is null ? "There was no log" : $"The old log is in {aside}";
        context.Terminal.Output.WriteLine(
            $"{old}. The node creates a new one at its next start. On every node that knows it, run "
            + $"{CommandLine.InvokedAs} node reset NAME, with this node's name.");
    }

    /// <summary>Where the old log lies now; null when there was none.</summary>
    private static string? BeginNew(NodeLayout layout)
    {
        layout.Prepare();
        using IDisposable manager = layout.Claim("manager");
        using IDisposable files = layout.Claim("files");
        string? aside = null;
        if (LogInspector.HasBegun(layout.LogDirectory))
        {
            string when = DateTime.UtcNow.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
            Directory.Move(layout.LogDirectory, aside = $"{layout.LogDirectory}.old-{when}");
        }

        File.Delete(Path.Combine(layout.FilesStateDirectory, ManagerSeen));
        Clustering.MemberFile.MoveAside(layout);
        return aside;
    }

    /// <summary>What is still live in the old log, in words, as far as it can be read.</summary>
    private static string Held(NodeLayout layout)
    {
        try
        {
            int live = LogInspector.HasBegun(layout.LogDirectory) ? LogInspector.Verify(layout.LogDirectory).Live : 0;
            return live > 0 ? $"{live} of its records belong to unfinished transactions. " : "";
        }
        catch (LogFailedException unreadable)
        {
            return unreadable.Message + " ";
        }
    }
}
