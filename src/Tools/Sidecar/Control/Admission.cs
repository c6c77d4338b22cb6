using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Npgsql;

namespace Ccr.Sidecar.Control;

/// <summary>
/// Limits how many of the program's transactions run at once. Each holds a connection to every database that it or a
/// service uses, and the program's pool does not limit those. A transaction waits before its work begins. At its first
/// statement it would hold a connection of that pool, which the running ones need for their next statements.
/// </summary>
/// <param name="places">How many transactions run at once.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose of.")]
internal sealed class Admission(int places)
{
    private const string PoolSize = "Maximum Pool Size";

    private readonly SemaphoreSlim _free = new(places);

    private string WhyNoPlace =>
        $"The transaction could not begin within its timeout (timeoutMs), because the sidecar runs {places} at once. "
        + $"Raise {PoolSize} in each of its connection strings, if max_connections allows that.";

    /// <summary>The smallest pool decides, so that no running transaction waits for a connection.</summary>
    public static Admission For(CcrRuntime ccr) => new(ccr.Setup.Databases.Values
        .Select(one => PlacesOf(one.Source.ConnectionString)).DefaultIfEmpty(SidecarLimits.Connections).Min());

    /// <summary>Runs the transaction once it has a place.</summary>
    public async Task<ControlReply> RunAsync(
        Func<Task<ControlReply>> transaction, TimeSpan timeout, CancellationToken stop)
    {
        Task<bool> waiting = _free.WaitAsync(timeout, stop);
        await ((Task)waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (waiting.IsCanceled || !await waiting)
        {
            return new(ControlReply.Failed) { Error = waiting.IsCanceled ? ControlSocket.Stopping : WhyNoPlace };
        }

        Task<ControlReply> running = transaction();

        // A slow one gives its place up, because it may be waiting for one that has not begun.
        await ((Task)running).WaitAsync(SidecarLimits.Place, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _free.Release();
        return await running;
    }

    /// <summary>Npgsql's builder gives each key its main name, but cannot tell a default from a given value.</summary>
    private static int PlacesOf(string connection)
    {
        NpgsqlConnectionStringBuilder settings = new(connection);
        DbConnectionStringBuilder given = new() { ConnectionString = settings.ConnectionString };
        return given.ContainsKey(PoolSize) ? Math.Max(1, settings.MaxPoolSize) : SidecarLimits.Running;
    }
}
