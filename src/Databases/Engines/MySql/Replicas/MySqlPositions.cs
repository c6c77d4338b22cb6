using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Engines.MySql.Replicas;

/// <summary>
/// Reads the positions of one primary of MySQL or MariaDB, and those of its replicas (ADR 0046). The server_id is the
/// life of the server, because the binary log goes on after a restart. A prepared branch allows all these statements.
/// </summary>
internal sealed class MySqlPositions(TimeProvider time) : StandbySql
{
    /// <summary>The list of the replicas is read again after this time, or when their number changes.</summary>
    private const int ListMs = 1_000;

    /// <summary>A statement for which the user lacks the privilege is tried again after this time.</summary>
    private const int DeniedMs = 5_000;

    private const string SemiSynchronous = "semi-synchronous";

    // LIMIT overrides sql_select_limit.
    private const string Dumps =
        "SELECT host FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' LIMIT 1000";

    private static readonly Version FirstWithLogStatus = new(8, 2);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _deniedAtMs = [];
    private volatile Server? _server;
    private volatile ReplicaList? _list;

    public override bool IsReadWithWrite => false;

    /// <summary>A session keeps the global privileges that it had at its login.</summary>
    public override string HowToGrant =>
        "The application's user needs the same password on the replica, and on both servers the privileges "
        + (_server is { IsMariaDb: false } ? SetupAdvice.OfMySqlReplicas : SetupAdvice.OfMariaDbReplicas)
        + ". Restart the application after a GRANT. Ccr connects to the replica's report_host and report_port.";

    public override (string Life, bool HasLog)? ServerOf(DbConnection connection) =>
        ServerSettings.Of(connection) is { } server
            ? (server.Id.ToString(CultureInfo.InvariantCulture), server.HasBinaryLog)
            : null;

    public override async Task<string> SendersAsync(StandbyQuery query) =>
        (await StateAsync(query).ConfigureAwait(false)).Senders;

    public override async Task<ServerTimeline> TimelineAsync(StandbyQuery query)
    {
        Server server = await IdentifyAsync(query).ConfigureAwait(false);
        return server.IsReadOnly
            ? throw new StandbyException("The server has become a replica.")
            : new(server.Id, $"{server.Host}:{server.Port}", 1, 0) { IsNumbered = false };
    }

    /// <summary>The server's identity is read after its position, so a change of the server shows.</summary>
    public override async Task<StandbyReading> ReadAsync(
        StandbyQuery query, int pauseMs, bool hasPositions, Func<Receiver, bool> isIgnored)
    {
        await time.DelayAsync(pauseMs, CancellationToken.None).ConfigureAwait(false);
        Server? asked = _server;
        string[]? end = asked is not { HasLog: true } ? null
            : await UnlessDeniedAsync(query, asked.PositionQuery).ConfigureAwait(false) is [var row, ..] ? row
            : null;
        State state = await StateAsync(query).ConfigureAwait(false);
        if (state.Server.HasLog != asked?.HasLog)
        {
            return await ReadAsync(query, 0, hasPositions, isIgnored).ConfigureAwait(false);
        }

        string? gtids = end is [var only] ? only : null;
        long flushed = gtids is not null ? BinaryLogPosition.OfGtids(gtids, gtids)
            : end is [var file, var offset, ..] ? BinaryLogPosition.OfFile(file, offset)
            : 0;
        ReplicaList list = await ListAsync(query, state).ConfigureAwait(false);
        Receiver[] receivers = await Task.WhenAll(list.Readers.Select(ReceiverAsync)).ConfigureAwait(false);
        bool lacksOne = list.IsSemiSynchronous && state.Clients == 0;
        return new(state.Senders, flushed, lacksOne ? [.. receivers, Missing] : receivers);

        async Task<Receiver> ReceiverAsync(KeyValuePair<ReplicaAddress, ReplicaReader> one)
        {
            (ReplicaAddress address, ReplicaReader reader) = one;
            bool isOnly = state is { Waits: true, Clients: 1, Receivers: 1 };
            Receiver receiver = new(
                address.Id is "" ? address.Hosts : address.Id, address.Id, address.Hosts,
                isOnly ? ReceiverKind.Synchronous : ReceiverKind.Asynchronous, 0);
            if (isOnly || flushed == 0 || isIgnored(receiver))
            {
                return receiver;
            }

            ReplicaStatus? status = await reader.ReadAsync(query.Connection()).ConfigureAwait(false);
            return receiver with
            {
                Position = status is null ? 0
                    : gtids is not null ? BinaryLogPosition.OfGtids(status.Gtids, gtids)
                    : BinaryLogPosition.OfFile(status.File, status.Offset),
                Why = reader.Failure is { } failure
                    ? $"its position cannot be read at {address.Hosts}, port {address.Port}. {failure} {HowToGrant}"
                    : null,
            };
        }
    }

    private static Receiver Missing { get; } = new("", "", SemiSynchronous, ReceiverKind.Missing, 0)
    {
        Why = "semi-synchronous replication is enabled, and no such replica is connected. Start the replica. If it is "
            + "gone for good, turn rpl_semi_sync_master_enabled or rpl_semi_sync_source_enabled off.",
    };

    private async Task<Server> IdentifyAsync(StandbyQuery query)
    {
        string[] row = (await query.RowsAsync(
            "SELECT @@server_id, @@log_bin, @@version, @@hostname, @@port, @@global.read_only, "
            + $"{ServerSettings.HasInnoDbLog} LIMIT 1").ConfigureAwait(false))[0];
        bool isMariaDb = row[2].Contains("MariaDB", StringComparison.OrdinalIgnoreCase);
        bool isNew = Version.TryParse(row[2].Split('-')[0], out Version? version) && version >= FirstWithLogStatus;
        return _server = new(row[0], IsOn(row[1]), isMariaDb, row[3], row[4], IsOn(row[5]))
        {
            PositionQuery = IsOn(row[6]) ? "SELECT @@gtid_binlog_pos LIMIT 1"
                : isNew && !isMariaDb ? "SHOW BINARY LOG STATUS"
                : "SHOW MASTER STATUS",
        };
    }

    /// <summary>One round trip. The status is OFF from a timeout until the replica has caught up.</summary>
    private async Task<State> StateAsync(StandbyQuery query, bool mayChange = true)
    {
        Server server = _server ?? await IdentifyAsync(query).ConfigureAwait(false);
        string status = !server.HasLog ? ""
            : server.IsMariaDb ? "; SHOW GLOBAL STATUS LIKE 'Slaves_connected'"
            : $"; SELECT 'Slaves_connected', COUNT(*) FROM ({Dumps}) dumps LIMIT 1";
        List<string[]> rows = await query.RowsAsync(
            $"SELECT @@server_id, @@log_bin LIMIT 1{status}"
            + (server.HasLog ? "; SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%s'" : "")).ConfigureAwait(false);
        if ((rows[0][0], IsOn(rows[0][1])) != (server.Id, server.HasLog))
        {
            _server = null;
            return mayChange
                ? await StateAsync(query, mayChange: false).ConfigureAwait(false)
                : throw new StandbyException("The statements of one connection reach different servers.");
        }

        return new(
            server, IsOn(ValueOf("_master_status", "_source_status")), Count("_master_clients", "_source_clients"),
            Count("Slaves_connected"));

        string ValueOf(params string[] ends) => rows.Skip(1)
            .FirstOrDefault(row => ends.Any(end => row[0].EndsWith(end, StringComparison.OrdinalIgnoreCase)))?[1]
            ?? "0";

        int Count(params string[] ends) => int.Parse(ValueOf(ends), CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Every replica registers with its primary. A tool that only reads the binary log usually does not.
    /// </summary>
    private async Task<ReplicaList> ListAsync(StandbyQuery query, State state)
    {
        (Server server, ReplicaList? before) = (state.Server, _list);
        if (before?.Senders == state.Senders && time.NowMs() - before.AtMs < ListMs)
        {
            return before;
        }

        List<string[]> rows = !server.HasLog ? [] : await query
            .RowsAsync($"{Dumps}; SHOW GLOBAL VARIABLES LIKE 'rpl_semi_sync_%_enabled'").ConfigureAwait(false);
        string[] hosts = [.. rows.Where(row => row.Length == 1).Select(row => HostOf(row[0])).Order()];
        List<string[]>? listed = hosts is [] ? []
            : await UnlessDeniedAsync(query, server.IsMariaDb ? "SHOW REPLICA HOSTS" : "SHOW REPLICAS")
                .ConfigureAwait(false);
        string anyHost = string.Join(',', hosts.Distinct());

        // Without the list, two replicas on one host cannot be told apart. Neither is then read.
        Index port = server.IsMariaDb ? ^2 : ^3;
        IEnumerable<ReplicaAddress> addresses =
            listed?.Select(row => new ReplicaAddress(row[0], row[1] is "" ? anyHost : row[1], row[port]))
            ?? hosts.CountBy(host => host)
                .Select(one => new ReplicaAddress("", one.Key, one.Value == 1 ? server.Port : ""));
        bool isEnabled = rows.Exists(row => row is [var name, var value] && IsOn(value)
            && name is "rpl_semi_sync_master_enabled" or "rpl_semi_sync_source_enabled");
        lock (_lock)
        {
            Dictionary<ReplicaAddress, ReplicaReader> kept = _list?.Primary == server.Id ? _list.Readers : [];
            return _list = new(state.Senders, time.NowMs(), server.Id, isEnabled, addresses.Distinct().ToDictionary(
                one => one, one => kept.GetValueOrDefault(one) ?? new(one, server.Id, server.IsMariaDb, time)));
        }
    }

    /// <summary>Returns null if the user lacks the privilege.</summary>
    private async Task<List<string[]>?> UnlessDeniedAsync(StandbyQuery query, string statement)
    {
        lock (_lock)
        {
            if (_deniedAtMs.TryGetValue(statement, out long atMs) && time.NowMs() - atMs < DeniedMs)
            {
                return null;
            }
        }

        try
        {
            return await query.RowsAsync(statement).ConfigureAwait(false);
        }
        catch (Exception e) when (TransientErrors.CausesOf(e).Any(one => DriverTraits.NumberOf(one) is 1045 or 1227))
        {
            lock (_lock)
            {
                _deniedAtMs[statement] = time.NowMs();
            }

            return null;
        }
    }

    /// <summary>The process list has the client's port behind the last colon.</summary>
    private static string HostOf(string client) => client.LastIndexOf(':') is > 0 and int at ? client[..at] : client;

    private static bool IsOn(string value) => value.ToUpperInvariant() is not ("0" or "OFF" or "FALSE");

    private sealed record Server(string Id, bool HasLog, bool IsMariaDb, string Host, string Port, bool IsReadOnly)
    {
        public required string PositionQuery { get; init; }
    }

    /// <param name="Server">The primary.</param>
    /// <param name="Waits">Its commits wait for a semi-synchronous replica.</param>
    /// <param name="Clients">The semi-synchronous replicas that are connected.</param>
    /// <param name="Receivers">All connections that read the binary log.</param>
    private sealed record State(Server Server, bool Waits, int Clients, int Receivers)
    {
        public string Senders => $"{Server.Id}/{(Waits ? 't' : 'f')}/{(Receivers > 0 ? $"{Receivers},{Clients}" : "")}";
    }

    private sealed record ReplicaList(
        string Senders, long AtMs, string Primary, bool IsSemiSynchronous,
        Dictionary<ReplicaAddress, ReplicaReader> Readers);
}
