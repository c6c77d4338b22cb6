using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>A rollback while the application may still use the connection.</content>
public sealed partial class XaBranch
{
    async Task ISessionBranch.AbortAsync(string why, Action<string> log)
    {
        EndedBecause = why;
        if (Local is not null || !BranchNote.TryParse(Note, out BranchNote note) || note.Backend == 0 || !IsConnected)
        {
            return;
        }

        try
        {
            if (await (Where.Pool.IsFull
                    ? Where.Pool.Driver.OpenUnpooledAsync(default)
                    : Where.Source.OpenConnectionAsync())
                .UseAsync(other => Where.Dialect.EndBackendAsync(other, note.Backend)).ConfigureAwait(false))
            {
                ConnectionWasEnded();
            }
            else
            {
                Connection.Statements.Cancel(); // a pooler hides the session's number
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            log($"A statement at {Database} could not be cancelled for a rollback; it runs to its end. {e.Message}");
        }
    }
}
