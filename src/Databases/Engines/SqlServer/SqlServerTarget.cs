using System.Data.Common;
using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>The instance, the login and the database that a connection string of SqlClient names.</summary>
internal sealed class SqlServerTarget
{
    /// <summary>
    /// The settings that must be equal in a shared session. With another value, statements would behave differently, or
    /// be less protected.
    /// </summary>
    private static readonly string[] SessionSettings =
        ["Encrypt", "TrustServerCertificate", "Column Encryption Setting", "Current Language"];

    private static readonly ConditionalWeakTable<XaDatabase, SqlServerTarget> Known = [];

    private readonly XaDatabase _database;
    private readonly string[] _values;
    private string _catalog;

    private SqlServerTarget(XaDatabase database)
    {
        DriverSettings settings = DriverSettings.Of(database.Source);
        _database = database;
        _values = Array.ConvertAll(SessionSettings, Text);
        _catalog = Text("Initial Catalog");
        HasReadOnlyIntent = Text("ApplicationIntent") == "ReadOnly";
        SessionKey = string.Join(
            '\n', InstanceOf(Text("Data Source")), Text("User ID"), Text("Integrated Security"),
            Text("Authentication"));

        string Text(string setting) => $"{settings.ValueOf(setting)}";
    }

    public string SessionKey { get; }

    public bool HasReadOnlyIntent { get; }

    public static SqlServerTarget Of(XaDatabase database) => Known.GetValue(database, static one => new(one));

    /// <summary>A setting that keeps the two from sharing a session, or null.</summary>
    public string? DifferenceFrom(SqlServerTarget other) =>
        SessionSettings.Where((_, i) => _values[i] != other._values[i]).FirstOrDefault();

    /// <summary>The database's name at the server. Only the server knows a login's default database.</summary>
    public async ValueTask<string> CatalogAsync(CancellationToken cancel)
    {
        if (_catalog.Length == 0)
        {
            using DbConnection connection = await _database.Source.OpenConnectionAsync(cancel).ConfigureAwait(false);
            _catalog = connection.Database;
        }

        return _catalog;
    }

    /// <summary>Normalizes [tcp:]HOST[\INSTANCE][,PORT]. The driver ignores the instance if there is a port.</summary>
    private static string InstanceOf(string dataSource)
    {
        string text = dataSource.Trim().ToUpperInvariant();
        string[] address = (text.StartsWith("TCP:", StringComparison.Ordinal) ? text[4..] : text)
            .Split(',', 2, StringSplitOptions.TrimEntries);
        string[] server = address[0].Split('\\', 2);
        string host = server[0] is "." or "(LOCAL)" or "127.0.0.1" ? "LOCALHOST" : server[0];
        return $"{host},{address.ElementAtOrDefault(1) ?? server.ElementAtOrDefault(1) ?? "1433"}";
    }
}
