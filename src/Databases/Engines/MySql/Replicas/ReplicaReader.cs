using System.Data.Common;
using System.Reflection;
using System.Text;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Engines.MySql.Replicas;

/// <summary>Where a replica of MySQL or MariaDB may be found.</summary>
/// <param name="Id">Its server_id. Empty if the user may not list the replicas.</param>
/// <param name="Hosts">Its host, or those of all replicas if it has not reported one. Commas separate them.</param>
/// <param name="Port">Its port, or the primary's if that is not known. Empty if there is no guess.</param>
internal sealed record ReplicaAddress(string Id, string Hosts, string Port);

/// <summary>What a replica has received of its primary's binary log.</summary>
internal sealed record ReplicaStatus(string File, string Offset, string Gtids);

/// <summary>
/// Asks one replica what it has received, because its primary does not know that. It connects with the settings of the
/// connection to the primary. A replica that fails or hangs is asked again in the background, and delays no reading.
/// </summary>
/// <param name="address">The replica.</param>
/// <param name="primary">The server_id of its primary.</param>
/// <param name="isMariaDb">The product.</param>
/// <param name="time">The clock.</param>
internal sealed class ReplicaReader(ReplicaAddress address, string primary, bool isMariaDb, TimeProvider time)
{
    /// <summary>The first answer includes the login. A later one that takes longer serves the next reading.</summary>
    private const int FirstWaitMs = 2_500, WaitMs = 100;

    private const int RetryMs = 1_000;

    private const string Settings = "Database=;Connection Protocol=Sockets;Pooling=true;Minimum Pool Size=0;"
        + "Maximum Pool Size=2;Connection Idle Timeout=15;Connection Reset=false;Auto Enlist=false;"
        + "Connection Timeout=5;Default Command Timeout=5;Cancellation Timeout=-1";

    private readonly Lock _lock = new();
    private Task _asking = Task.CompletedTask;
    private long _waitUntilMs, _retryAtMs;
    private volatile ReplicaStatus? _status;
    private volatile string? _failure;

    /// <summary>Why the replica cannot be read, or null.</summary>
    public string? Failure => _failure ?? (_status is null ? "It does not answer." : null);

    /// <summary>Returns the latest answer, or null if there has been none. It never throws.</summary>
    public async Task<ReplicaStatus?> ReadAsync(DbConnection? template)
    {
        Task asking;
        long leftMs;
        lock (_lock)
        {
            long now = time.NowMs();
            if (_asking.IsCompleted && now >= Volatile.Read(ref _retryAtMs) && template is not null)
            {
                DbConnection[] candidates = [.. ConnectionsLike(template)];
                _waitUntilMs = _failure is not null ? now : now + (_status is null ? FirstWaitMs : WaitMs);
                _asking = DetachedTask.Run(() => AskAsync(candidates));
            }

            (asking, leftMs) = (_asking, Math.Max(0, _waitUntilMs - now));
        }

        await asking.WaitAsync(TimeSpan.FromMilliseconds(leftMs), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _status;
    }

    /// <summary>CloneWith keeps the password, which an open connection does not show.</summary>
    private IEnumerable<DbConnection> ConnectionsLike(DbConnection template)
    {
        MethodInvoker? clone = MySqlNames.CloneWith.InvokerFor(template);
        foreach (string host in address.Hosts.Split(',').Where(
            one => clone is not null && address.Port is not "" && Uri.CheckHostName(one) != UriHostNameType.Unknown))
        {
            StringBuilder text = new($"{template.ConnectionString};{Settings}");
            DbConnectionStringBuilder.AppendKeyValuePair(text, "Server", host);
            DbConnectionStringBuilder.AppendKeyValuePair(text, "Port", address.Port);
            yield return (DbConnection)clone!.Invoke(template, text.ToString())!;
        }
    }

    private async Task AskAsync(DbConnection[] candidates)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        (ReplicaStatus? Status, string? Failure)[] answers =
            await Task.WhenAll(candidates.Select(TryAskAsync)).ConfigureAwait(false);
        if (answers.Select(one => one.Status).OfType<ReplicaStatus>().FirstOrDefault() is { } status)
        {
            (_status, _failure) = (status, null);
            return;
        }

        _failure = answers is [var first, ..] ? first.Failure : "Ccr needs its address, and the driver MySqlConnector.";
        Volatile.Write(ref _retryAtMs, time.NowMs() + RetryMs);
    }

    private async Task<(ReplicaStatus?, string?)> TryAskAsync(DbConnection connection)
    {
        await using (connection.ConfigureAwait(false))
        {
            try
            {
                await connection.OpenAsync().ConfigureAwait(false);
                List<Dictionary<string, string>> rows = await Sql.RowsAsync(
                    connection, $"SELECT @@server_id id; SHOW {(isMariaDb ? "ALL REPLICAS" : "REPLICA")} STATUS",
                    ColumnsOf, CancellationToken.None).ConfigureAwait(false);
                return (address.Id is "" || rows[0]["id"] == address.Id)
                    && rows.Find(row => row.GetValueOrDefault("Source_Server_Id") == primary) is { } row
                    ? (new ReplicaStatus(
                        row["Source_Log_File"], row["Read_Source_Log_Pos"], row.GetValueOrDefault("Gtid_IO_Pos", "")),
                        null)
                    : (null, "Another server answers there.");
            }
            catch (Exception e)
            {
                return (null, $"{Printable.Clause(e.Message)}.");
            }
        }
    }

    /// <summary>MariaDB says "Master" where MySQL says "Source".</summary>
    private static Dictionary<string, string> ColumnsOf(DbDataReader row)
    {
        Dictionary<string, string> columns = new(StringComparer.OrdinalIgnoreCase);
        for (int at = 0; at < row.FieldCount; at++)
        {
            columns[row.GetName(at).Replace("Master", "Source", StringComparison.Ordinal)] = row.Text(at);
        }

        return columns;
    }
}
