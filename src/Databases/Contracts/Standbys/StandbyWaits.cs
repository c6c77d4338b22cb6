using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>The waits of code that serves all engines. Without a watch they do nothing.</summary>
internal static class StandbyWaits
{
    /// <inheritdoc cref="StandbyWatch.AwaitAsync(DbConnection, CancellationToken)"/>
    public static Task AwaitIfAnyAsync(this StandbyWatch? watch, DbConnection connection, CancellationToken cancel) =>
        watch?.AwaitAsync(connection, cancel) ?? Task.CompletedTask;

    /// <summary>
    /// Returns a decision that was read on the connection. A commit counts only when the standbys have it. An abort
    /// marker needs no wait, because the transaction that it blocks cannot outlive its server.
    /// </summary>
    public static async Task<bool> ConfirmAsync(
        this StandbyWatch? watch, DbConnection connection, Task<bool> decision, CancellationToken cancel)
    {
        bool commits = await decision.ConfigureAwait(false);
        await (commits ? watch : null).AwaitIfAnyAsync(connection, cancel).ConfigureAwait(false);
        return commits;
    }
}
