using System.Data.Common;
using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// What a server reports about itself and one of its databases. Every stored identity is a pure function of these
/// facts. The encodings are released formats, and must not change.
/// </summary>
/// <param name="Server">PostgreSQL's system identifier, or the server ID of MySQL and MariaDB.</param>
/// <param name="Uuid">MySQL's server UUID. It is empty for the other engines.</param>
/// <param name="Number">PostgreSQL's object ID of the database, or MySQL's name for it in hexadecimal.</param>
/// <param name="Name">The database's name.</param>
/// <param name="Port">The server's own port.</param>
/// <param name="Machine">PostgreSQL's address unless that is local, or MySQL's host name.</param>
internal closed record ServerFacts(
    string Server, string Uuid, string Number, string Name, string Port, string Machine)
{
    /// <summary>
    /// Distinguishes the database from all others, and from a copy on the same machine. A failover keeps the identity.
    /// </summary>
    public abstract string Identity { get; }

    /// <summary>The <see cref="Fingerprint"/> by which a slot lists the database.</summary>
    public abstract string PlaceAt(string address);

    /// <summary>
    /// The identity of the tables that the server knows by these numbers. A restore changes the numbers.
    /// </summary>
    public abstract string IdentityOfTables(string numbers);

    /// <summary>The facts that another database of this name would have on the server.</summary>
    public abstract ServerFacts Beside(string name);

    /// <summary>The origin of the branches of a transaction without the log.</summary>
    public ServerOrigin BranchOrigin(string address) => ServerOrigin.Of(Identity, Machine, address);

    /// <summary>
    /// The origin of the decision of a transaction without the log. Each failover and each restore changes it.
    /// </summary>
    public ServerOrigin DecisionOrigin(string table, int? timeline, string address) =>
        ServerOrigin.Of($"{Identity}/{table}/{timeline}", Machine, address);

    /// <summary>
    /// The number by which branch names refer to a deciding database that is registered under this name.
    /// </summary>
    public static ulong DeciderNumber(string name, string identity) =>
        Math.Max(1, StableHash.Of64(Encoding.UTF8.GetBytes($"{name}/{identity}")));

    /// <summary>The part of an <see cref="Identity"/> that a promoted standby with another port keeps.</summary>
    public static string? WithoutPort(string? identity) =>
        identity?.LastIndexOf('/') is > 0 and int port ? identity[..port] : null;
}

internal sealed record PostgreSqlFacts(string Server, string Number, string Name, string Port, string Machine)
    : ServerFacts(Server, "", Number, Name, Port, Machine)
{
    public static FactsQuery Query { get; } = new(
        "system_identifier::text, '', d.oid::text, datname::text, current_setting('port'), "
        + "nullif(nullif(host(inet_server_addr()), '127.0.0.1'), '::1')",
        "FROM pg_control_system(), pg_catalog.pg_database d",
        "FROM pg_control_system(), pg_catalog.pg_database d WHERE datname = current_database()",
        row => new PostgreSqlFacts(row.Text(0), row.Text(2), row.Text(3), row.Text(4), row.Text(5)));

    public override string Identity => $"{Server}/{Number}/{Port}";

    /// <summary>
    /// The fingerprint has the database's name instead of its OID, because a database that was dropped and created
    /// again had no branch.
    /// </summary>
    public override string PlaceAt(string address) => Fingerprint.Of($"{Server}/{Name}", Port, address);

    public override string IdentityOfTables(string numbers) => $"{Server}/{Number}/{numbers}/{Port}";

    public override ServerFacts Beside(string name) => this with { Name = name, Number = "" };
}

internal sealed record MySqlFacts(string Server, string Uuid, string Number, string Name, string Port, string Machine)
    : ServerFacts(Server, Uuid, Number, Name, Port, Machine)
{
    /// <summary>MariaDB skips a comment for the versions from 5.7 on. LIMIT overrides sql_select_limit.</summary>
    public static FactsQuery Query { get; } = new(
        "@@server_id, CONCAT('' /*!50700 , @@server_uuid */), HEX(d.name), d.name, @@port, @@hostname",
        "FROM (SELECT schema_name AS name FROM information_schema.schemata) d LIMIT 100000",
        "FROM (SELECT DATABASE() AS name) d LIMIT 1",
        row => new MySqlFacts(row.Text(0), row.Text(1), row.Text(2), row.Text(3), row.Text(4), row.Text(5)));

    public override string Identity => Join(Server, Uuid, Port, Number);

    public override string PlaceAt(string address) => Fingerprint.Of(Number, $"{Machine}:{Port}", address);

    public override string IdentityOfTables(string numbers) =>
        Join(Uuid.Length > 0 ? Uuid : Server, Port, Number, numbers);

    public override ServerFacts Beside(string name) =>
        this with { Name = name, Number = Convert.ToHexString(Encoding.UTF8.GetBytes(name)) };

    private static string Join(params string[] parts) => string.Join('/', parts.Where(part => part.Length > 0));
}

/// <summary>Reads <see cref="ServerFacts"/>. It needs no privilege.</summary>
/// <param name="Columns">The six facts.</param>
/// <param name="All">The clauses for each database of the server.</param>
/// <param name="Own">The clauses for the connection's database.</param>
/// <param name="Read">Parses a row.</param>
internal sealed record FactsQuery(string Columns, string All, string Own, Func<DbDataReader, ServerFacts> Read)
{
    /// <summary>
    /// Returns a query for the facts and for an expression. It is one statement, because a pooler may change the server
    /// between two.
    /// </summary>
    public string With(string expression = "''") => $"SELECT {Columns}, {expression} {Own}";

    public (ServerFacts Facts, string Value) ReadWithValue(DbDataReader row) => (Read(row), row.Text(6));

    public async Task<(ServerFacts Facts, string Value)> ReadAsync(
        DbConnection connection, string expression, CancellationToken cancel) =>
        (await Sql.RowsAsync(connection, With(expression), ReadWithValue, cancel).ConfigureAwait(false))[0];

    public async Task<ServerFacts> ReadAsync(DbConnection connection, CancellationToken cancel) =>
        (await ReadAsync(connection, "''", cancel).ConfigureAwait(false)).Facts;

    public Task<List<ServerFacts>> ReadAllAsync(DbConnection connection, CancellationToken cancel) =>
        Sql.RowsAsync(connection, $"SELECT {Columns} {All}", Read, cancel);
}
