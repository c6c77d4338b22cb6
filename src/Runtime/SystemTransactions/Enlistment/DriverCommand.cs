using System.Diagnostics;
using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;

namespace Ccr.Runtime.SystemTransactions.Enlistment;

/// <summary>A command of Npgsql or MySqlConnector, as its span shows it.</summary>
/// <param name="Span">The span, which has ended.</param>
/// <param name="InitialTags">The tags with which the driver has started the span.</param>
internal readonly record struct DriverCommand(Activity Span, object? InitialTags)
{
    public const string Npgsql = "Npgsql", MySqlConnector = "MySqlConnector";

    public bool IsOfNpgsql => Span.Source.Name == Npgsql;

    /// <summary>Null for a batch of MySqlConnector.</summary>
    public string? Text => TextOf("db.query.text") ?? TextOf("db.stored_procedure.name");

    /// <summary>The number of the session on its server. It is 0 if the span does not show it.</summary>
    public int Backend => NumberOf(BackendTag) ?? 0;

    /// <summary>The database's name on its server. Null for a session of MySQL that has none.</summary>
    public string? Database => TextOf("db.namespace");

    public string? Host => TextOf("server.address");

    public int Port => NumberOf("server.port") ?? (IsOfNpgsql ? 5432 : 3306);

    public bool HasFailed => Span.Status == ActivityStatusCode.Error;

    /// <summary>
    /// True if a connection that has not enlisted is known to opt out. Npgsql shows the connection string of a source
    /// that has no name. MySqlConnector shows neither.
    /// </summary>
    public bool OptsOut => !IsOfNpgsql ? DriverPools.MySqlEnlists(InitialTags) == false
        : Source.Contains('=', StringComparison.Ordinal) ? StockScopes.TurnsEnlistingOff(Source)
        : DriverPools.NpgsqlEnlists(Source, Backend) == false;

    /// <summary>False for a query, a setting and transaction control. Null if the text does not tell.</summary>
    public bool? Writes => (Text, TextOf("db.operation.name")) switch
    {
        (_, "COPY TO") => false,
        (_, "COPY FROM") => true,
        (null, _) => null,
        ({ } sql, _) when sql.StartsWith("XA ", StringComparison.Ordinal) => false,
        ({ } sql, _) => SqlVerbs.Writes(sql, Scanners) ?? (Scripts.All(HasWritingPart) ? true : null),
    };

    /// <summary>The functions of a query that are not known to only read.</summary>
    public string[] Functions => [.. Scripts.SelectMany(SqlFunctions.UnknownIn).Distinct()];

    /// <summary>The error for a driver whose spans lack a tag that Ccr needs. Null if this one has them.</summary>
    public string? Problem =>
        TextOf(BackendTag) is null || Host is null || (IsOfNpgsql && (Database is null || Source is ""))
            ? ErrorMessages.DriverUnseen($"{Span.Source.Name} {Span.Source.Version}")
            : null;

    private string BackendTag => IsOfNpgsql ? "db.npgsql.connection_id" : "db.connection_id";

    private string Source => TextOf("db.npgsql.data_source") ?? "";

    private SqlScanner[] Scanners =>
        (IsOfNpgsql ? UsualDriver.Npgsql : UsualDriver.MySqlConnector).Engine.ScannersFor(Text!, session: null);

    private IEnumerable<SqlScript> Scripts
    {
        get
        {
            string sql = Text ?? "";
            return sql.Length == 0 ? [] : Scanners.Select(scanner => new SqlScript(sql, scanner));
        }
    }

    /// <summary>True for a statement with WITH, one of whose parts writes.</summary>
    private static bool HasWritingPart(SqlScript sql) => sql.First.Is("WITH") && sql.Tokens().Any(
        static token => token.IsAny("INSERT", "UPDATE", "DELETE", "MERGE") && token.Follows("(", ")")
            && token.Next.IsName);

    private string? TextOf(string tag) =>
        Span.GetTagItem(tag) is { } value ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;

    private int? NumberOf(string tag) =>
        int.TryParse(TextOf(tag), CultureInfo.InvariantCulture, out int number) ? number : null;
}
