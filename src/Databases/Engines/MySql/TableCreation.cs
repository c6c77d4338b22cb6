using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Runs CREATE TABLE IF NOT EXISTS. MySQL upgrades a shared lock on the name, so sessions that create one table at the
/// same time can deadlock. One of them then succeeds.
/// </summary>
internal static class TableCreation
{
    private const int AttemptsMax = 10;

    public static async Task RunAsync(Func<Task> create)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await create().ConfigureAwait(false);
                return;
            }
            catch (DbException e) when (e.SqlState == "40001" && attempt < AttemptsMax)
            {
                // The next attempt waits for the winner, and finds its table.
            }
        }
    }
}
