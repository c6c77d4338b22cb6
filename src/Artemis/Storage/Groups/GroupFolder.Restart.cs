namespace Ccr.Artemis;

/// <content>How a restart tells trial restores, in any process, to give way.</content>
public sealed partial class GroupFolder
{
    internal bool IsRestarting => File.Exists(RestartFile) && ReadProcess(RestartFile) is not null;

    private string RestartFile => In("restarting");

    internal void NoteRestarting(bool isRestarting)
    {
        if (isRestarting)
        {
            WriteProcess(RestartFile, Environment.ProcessId);
        }
        else
        {
            File.Delete(RestartFile);
        }
    }
}
