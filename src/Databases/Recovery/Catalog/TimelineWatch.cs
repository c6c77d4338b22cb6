using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Notices that a database has another timeline: a standby was promoted, or a backup was restored.</summary>
internal sealed class TimelineWatch(XaDialect dialect)
{
    private static readonly ConditionalWeakTable<DbConnection, object> Starts = [];

    private ServerLife? _known;
    private string? _warning;

    /// <summary>
    /// The start time of the primary that was last reached. It is 0 if the engine does not report it.
    /// </summary>
    public long Started => Volatile.Read(ref _known)?.Started ?? 0;

    /// <summary>False if the engine or the server does not report its timeline.</summary>
    public bool IsKnown => Volatile.Read(ref _known)?.Timeline > 0;

    /// <summary>True if the server has rejected the query for its timeline.</summary>
    public bool IsRejected => Volatile.Read(ref _known)?.Timeline == 0;

    /// <summary>The start time of the server to which a connection led when it was opened.</summary>
    public static long Of(DbConnection connection) => Starts.TryGetValue(connection, out object? at) ? (long)at : 0;

    /// <summary>Returns the warning about a timeline change since the last call, or null.</summary>
    public string? TakeWarning() => Interlocked.Exchange(ref _warning, null);

    /// <summary>Rejects a new connection to a standby. A primary cannot become one without a restart.</summary>
    public async Task AdmitAsync(DbConnection connection, CancellationToken cancel)
    {
        long started = await dialect.StartedAsync(connection, cancel).ConfigureAwait(false);
        Starts.AddOrUpdate(connection, started);
        if (started != 0 && started == Started)
        {
            return;
        }

        await Primary.RequireAsync(dialect, connection, cancel).ConfigureAwait(false);
        if (started == 0)
        {
            return;
        }

        ServerLife? now;
        try
        {
            now = await dialect.LifeAsync(connection, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection))
        {
            now = new ServerLife(started, 0); // some cloud databases reject the WAL functions
        }

        if (Interlocked.Exchange(ref _known, now) is { Timeline: > 0 and int before }
            && now is { Timeline: > 0 and int after } && before != after)
        {
            Volatile.Write(ref _warning,
                $"The server has changed from timeline {before} to {after}: a standby was promoted, or a backup was "
                + "restored. Unless commits waited for that standby, the latest transactions may be missing here and "
                + "committed in other databases (docs/operations/database-setup.md).");
        }
    }
}
