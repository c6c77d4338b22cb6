using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Settings;

namespace Ccr.Resources.Xa;

/// <summary>The driver that a connection string is meant for when the program names none.</summary>
/// <param name="Kind">What a registration calls the database's kind.</param>
/// <param name="Package">The driver's package, assembly and namespace.</param>
/// <param name="TwoPhase">The dialect of an engine that prepares.</param>
/// <param name="Local">The dialect of any other engine.</param>
internal sealed record UsualDriver(string Kind, string Package, XaDialect? TwoPhase, DecisionDialect? Local = null)
{
    public static UsualDriver Npgsql { get; } =
        new("postgresql", "Npgsql", PostgreSqlDialect.Instance) { Factory = NpgsqlNames.Factory };

    public static UsualDriver MySqlConnector { get; } =
        new("mysql", "MySqlConnector", MySqlDialect.Instance) { Factory = MySqlNames.Factory };

    public static UsualDriver Sqlite { get; } =
        new("sqlite", "Microsoft.Data.Sqlite", null, new SqliteDialect()) { Factory = SqliteNames.Factory };

    public static UsualDriver SqlClient { get; } =
        new("sqlserver", "Microsoft.Data.SqlClient", null, new SqlServerDialect())
        {
            Factory = SqlClientNames.Factory,
            IsPreview = true,
        };

    public ISessionDialect Engine => (ISessionDialect?)TwoPhase ?? Local!;

    public string Product => Engine.Product;

    /// <summary>The configuration alone cannot add it, because the code must accept the preview.</summary>
    public bool IsPreview { get; init; }

    /// <summary>Its DbProviderFactory. Null if the application supplies the data source.</summary>
    public NamedMember? Factory { get; init; }

    /// <summary>A name of the kind that only those managers know which ask its table of decisions.</summary>
    public string DecidingKind => TwoPhase is { CanDecide: true } ? Kind : $"{Kind}-deciding";

    /// <summary>"TYPE, ASSEMBLY".</summary>
    public string Provider => $"{Factory?.TypeName}, {Package}";

    /// <summary>The engine of a driver's connection. Null for a driver that Ccr does not know.</summary>
    public static ISessionDialect? EngineOf(DbConnection connection) => connection.GetType().Namespace switch
    {
        "Npgsql" => Npgsql.Engine,
        "MySqlConnector" or "MySql.Data.MySqlClient" => MySqlConnector.Engine,
        "Microsoft.Data.Sqlite" => Sqlite.Engine,
        "Microsoft.Data.SqlClient" => SqlClient.Engine,
        _ => null,
    };

    /// <summary>A database that registers itself, with a source that does not enlist.</summary>
    public XaDatabase Make(
        string name, string connectionString, bool databasesDecide, Func<string, DbDataSource>? makeSource = null,
        TimeProvider? time = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (string.IsNullOrWhiteSpace(connectionString))
        {
            throw new ArgumentException($"The database '{name}' has no connection string.", nameof(connectionString));
        }

        DbDataSource source;
        string unpooled;
        try
        {
            DbProviderFactory factory = Load();
            DbConnectionStringBuilder settings = factory.CreateConnectionStringBuilder()!;
            if (Local is { } local)
            {
                settings.ConnectionString = connectionString;
                local.Configure(settings);
            }
            else
            {
                connectionString = DriverKeywords.Assign(settings, connectionString, Kind);
                settings[TwoPhase!.EnlistSettingOf(Package)!] = false;
            }

            makeSource ??= factory.CreateDataSource;
            source = makeSource(settings.ConnectionString);
            settings["Pooling"] = false;
            unpooled = settings.ConnectionString;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            // The driver's message is left out where it may repeat a URL with a password.
            string why = Local is not null && e.Message.Contains("://", StringComparison.Ordinal)
                ? "Write Data Source=..., and not a URL."
                : e.Message;
            throw new ArgumentException($"{Package} cannot parse the connection string of '{name}'. {why}");
        }

        XaDatabase made = new(name, source, TwoPhase, Local, time) { SharesDecisions = databasesDecide };
        made.Registration = Local is null ? new Registration(made, this, connectionString) : null;
        made.Pool.Driver.CreateUnpooled = () => makeSource(unpooled);
        EfCoreCommands.Guard(made);
        return made;
    }

    public DbProviderFactory Load()
    {
        try
        {
            return DriverLoader.Load(Provider);
        }
        catch (DriverException e)
        {
            throw new DriverException(
                $"This program has no driver for {Product}: run 'dotnet add package {Package}'.", e);
        }
    }
}
