using System.Data.Common;
using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>A source of connections that join the current transaction. It owns nothing.</summary>
internal sealed class JoiningDataSource(XaDatabase database) : DbDataSource
{
    private const string Setting = ";Enlist=False";

    private static readonly ConditionalWeakTable<XaDatabase, JoiningDataSource> Known = [];

    /// <summary>
    /// The connection string without Enlist=false. EF Core would conclude from that keyword that it need not check for
    /// a scope.
    /// </summary>
    public override string ConnectionString { get; } = WithoutSetting(database.Source.ConnectionString);

    /// <summary>The string that the application gave to Ccr, with its password.</summary>
    public string FullString =>
        field ??= WithoutSetting(database.Registration?.ConnectionString ?? ConnectionString);

    public XaDatabase Database => database;

    public DbProviderFactory Driver => field ??= FindDriver();

    /// <summary>
    /// The targets of both connection strings. The data source's own settings may differ from the string that it was
    /// made from.
    /// </summary>
    private string[] Targets => field ??= [TargetOf(FullString), TargetOf(ConnectionString)];

    public static JoiningDataSource Of(XaDatabase database) => Known.GetValue(database, static one => new(one));

    public bool Has(string? connectionString) => connectionString == FullString || connectionString == ConnectionString;

    /// <summary>True if a string adds Enlist=false to the one that Ccr was given.</summary>
    public bool IsOptedOutBy(string? connectionString) => connectionString is not null && !Has(connectionString)
        && database.Registration?.ConnectionString == FullString
        && WithoutSetting(connectionString) != connectionString;

    /// <summary>The database that a string names: this one, another one of its runtime, or null.</summary>
    public JoiningDataSource? Find(string? connectionString)
    {
        if (Has(connectionString))
        {
            return this;
        }

        string target = TargetOf(connectionString);
        return (DatabaseHost.Of(database)?.Databases ?? []).Select(Of).Prepend(this)
            .FirstOrDefault(one => one.Driver == Driver && one.Targets.Contains(target));
    }

    /// <summary>True if a string names this database, but with another user or time zone.</summary>
    public bool DiffersInUser(string? connectionString) =>
        database.Local is null && Find(connectionString) is null && !IsOptedOutBy(connectionString)
        && ConnectionTarget.Of(Driver, connectionString, withUser: false)
        == ConnectionTarget.Of(Driver, FullString, withUser: false);

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => JoiningConnection.To(database, ConnectionString);

    private static string WithoutSetting(string text) =>
        $";{text}".Replace(Setting, "", StringComparison.OrdinalIgnoreCase)
            .Replace("; Enlist=False", "", StringComparison.OrdinalIgnoreCase).TrimStart(';');

    private string TargetOf(string? text) =>
        database.Local is null ? ConnectionTarget.Of(Driver, text) : ConnectionTarget.OfAny(Driver, text);

    private DbProviderFactory FindDriver()
    {
        using DbConnection connection = database.Source.CreateConnection();
        return DbProviderFactories.GetFactory(connection)!;
    }
}
