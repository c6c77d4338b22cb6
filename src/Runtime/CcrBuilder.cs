using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;
using Ccr.SystemTransactions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using MySqlConnector;
using Npgsql;

namespace Ccr;

/// <summary>
/// Says which databases and services a program has, and where its manager is. The configuration section "Ccr" can say
/// the same; where both do, the code counts.
/// </summary>
public sealed partial class CcrBuilder
{
    internal CcrBuilder()
    {
    }

    internal CcrSettings Settings { get; } = new();

    internal List<NamedDatabase> Databases { get; } = [];

    internal List<Uri> RepeatableHosts { get; } = [];

    internal LateSetup Late { get; } = new();

    internal IConfiguration? Configuration { get; private set; }

    internal ILoggerFactory? LoggerFactory { get; private set; }

    internal Action<CcrManagerOptions>? Manager { get; private set; }

    /// <summary>Why another part of the same host needs the log in a directory, or null.</summary>
    internal string? WhyDirectory { get; set; }

    /// <summary>Set by UseCluster, which is in the package Ccr.Etcd.</summary>
    internal Func<CcrSetup, ClusterSetup>? Cluster { get; set; }

    internal CcrTransactionsOptions Scopes { get; private set; } = new();

    /// <summary>Not the container's clock: a program's tests stop that one, which would stop the heartbeat.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "This is the one clock.")]
    internal TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Adds a PostgreSQL database. Its server needs max_prepared_transactions above 0.</summary>
    /// <param name="name">Its name in your code. Keep it: recovery finds the database by it.</param>
    /// <param name="connectionString">Null: the one of this name in the configuration's ConnectionStrings.</param>
    /// <param name="configure">
    /// Sets up the data source: type mappings, a password provider or certificates, for example. It is called again for
    /// the connections of an embedded manager.
    /// </param>
    public CcrBuilder AddPostgreSql(
        string name, string? connectionString = null, Action<NpgsqlDataSourceBuilder>? configure = null) =>
        Add(PostgreSqlDatabase(name, connectionString, configure));

    /// <summary>Adds a MariaDB database.</summary>
    /// <inheritdoc cref="AddPostgreSql(string, string?, Action{NpgsqlDataSourceBuilder}?)"/>
    public CcrBuilder AddMariaDb(
        string name, string? connectionString = null, Action<MySqlDataSourceBuilder>? configure = null) =>
        Add(MySqlDatabase(name, connectionString, configure));

    /// <summary>Adds a MySQL database.</summary>
    /// <inheritdoc cref="AddPostgreSql(string, string?, Action{NpgsqlDataSourceBuilder}?)"/>
    public CcrBuilder AddMySql(
        string name, string? connectionString = null, Action<MySqlDataSourceBuilder>? configure = null) =>
        AddMariaDb(name, connectionString, configure);

    /// <summary>
    /// Keeps the embedded manager's log in this directory, which has to outlive the program: in a container, a volume.
    /// The program's processes share it. Without this call the log is in one of the program's databases.
    /// </summary>
    public CcrBuilder UseLog(string folder)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(folder);
        Settings.LogFolder = folder;
        return this;
    }

    /// <summary>
    /// Names the database whose two tables hold the embedded manager's log, also with <see cref="DecideInLog"/>.
    /// Without this call it is the first one that can.
    /// </summary>
    /// <param name="database">The name under which that database is added. All replicas must name the same.</param>
    public CcrBuilder UseLogInDatabase(string database)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        Settings.LogDatabase = database;
        return this;
    }

    /// <summary>Uses the manager of a node that runs on this machine, instead of an embedded one.</summary>
    /// <param name="path">The node's directory, or the manager.sock in it.</param>
    public CcrBuilder UseNode(string path)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        Settings.NodeFolder = path;
        return this;
    }

    /// <summary>
    /// Names the application. Its slots are NAME-r1, NAME-r2 and so on, or NAME-1, NAME-2 in a log directory. Without
    /// this call the name is that of the logs in that directory, or else the program's.
    /// </summary>
    public CcrBuilder UseName(string application)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(application);
        Settings.Application = application;
        return this;
    }

    /// <summary>Keeps every decision in the manager's log: slower, but no database gets a table of Ccr.</summary>
    public CcrBuilder DecideInLog()
    {
        Settings.DatabasesDecide = false;
        return this;
    }

    /// <summary>
    /// Lets HTTP requests to this ASP.NET Core application work in their caller's transaction. A request has to prove
    /// that it belongs to the transaction. Without this call no request joins one.
    /// </summary>
    /// <param name="name">The name by which callers know this service, unique over all nodes.</param>
    public CcrBuilder ServeAs(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        Settings.ServeAs = name;
        return this;
    }

    /// <summary>
    /// Sends the current transaction with the requests to a service, from every client of IHttpClientFactory. Requests
    /// to other addresses carry nothing.
    /// </summary>
    /// <param name="name">The name that the service gave to <see cref="ServeAs"/>.</param>
    /// <param name="address">Its base address: scheme, host, port, and perhaps a path.</param>
    public CcrBuilder AddService(string name, string address)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        Settings.Services[name] = address;
        return this;
    }

    /// <summary>
    /// Declares that a retry may repeat the requests to a host or to a path, such as an API that takes its queries by
    /// POST. Without this call, work that has sent a request other than a read is not retried.
    /// </summary>
    /// <param name="host">
    /// A name or an IP address. A port and a path may follow it, as in "gateway.example.com:8443/rates". A path covers
    /// the paths below it too.
    /// </param>
    /// <exception cref="ArgumentException">
    /// It is not a host, for example because it has a scheme or a query.
    /// </exception>
    public CcrBuilder AllowRepeatedRequests(string host)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(host);
        RepeatableHosts.Add(!host.Contains("://", StringComparison.Ordinal) && host.IndexOfAny(['?', '#', '*']) < 0
            && Uri.TryCreate($"host://{host}", UriKind.Absolute, out Uri? parsed) && parsed.Host.Length > 0
                ? parsed
                : throw new ArgumentException(
                    $"'{host}' is not a host: write it like rates.example.com, rates:8080, or api.example.com/rates.",
                    nameof(host)));
        return this;
    }

    /// <summary>
    /// Lets the embedded manager reach services and callers on other machines, with mutual TLS. All replicas of an
    /// application may share the certificate. It needs the application's name as a DNS name or as its common name.
    /// </summary>
    /// <param name="directory">
    /// Holds tls.crt and tls.key, and perhaps ca.crt with the trusted authorities, as a Kubernetes TLS secret does.
    /// Without ca.crt, only the same certificate is trusted. Changed files are read again.
    /// </param>
    public CcrBuilder UseCertificate(string directory)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(directory);
        Settings.CertificateDirectory = directory;
        return this;
    }

    /// <summary>Sets more of the embedded manager: its peers and its port, for example.</summary>
    public CcrBuilder ConfigureManager(Action<CcrManagerOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        Manager += configure;
        return this;
    }

    /// <summary>Sets how scopes end.</summary>
    public CcrBuilder UseScopeOptions(CcrTransactionsOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Scopes = options;
        return this;
    }

    /// <summary>Reads the sections "Ccr" and "ConnectionStrings" of this configuration, not the host's.</summary>
    public CcrBuilder UseConfiguration(IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        Configuration = configuration;
        return this;
    }

    /// <summary>Logs here. Otherwise the host's loggers are used; without a host, warnings go to stderr.</summary>
    public CcrBuilder UseLoggerFactory(ILoggerFactory loggerFactory)
    {
        ArgumentNullException.ThrowIfNull(loggerFactory);
        LoggerFactory = loggerFactory;
        return this;
    }

    private static NamedDatabase PostgreSqlDatabase(
        string name, string? connectionString, Action<NpgsqlDataSourceBuilder>? configure) =>
        new(name, UsualDriver.Npgsql, connectionString, text =>
        {
            NpgsqlDataSourceBuilder source = new(text);
            configure?.Invoke(source);
            return source.Build();
        })
        {
            RecoverySource = new SourceMaker(UsualDriver.Npgsql.Kind, (text, tune) =>
            {
                NpgsqlDataSourceBuilder source = new(text);
                configure?.Invoke(source);
                tune(source.ConnectionStringBuilder);
                // The manager's polls are no part of the application's logs and traces.
                return source.UseLoggerFactory(null).ConfigureTracing(tracing => tracing
                    .ConfigureCommandFilter(_ => DriverProof.Running is not null).ConfigureBatchFilter(_ => false)
                    .EnablePhysicalOpenTracing(false)).Build();
            }),
        };

    private static NamedDatabase MySqlDatabase(
        string name, string? connectionString, Action<MySqlDataSourceBuilder>? configure) => configure is null
        ? new(name, UsualDriver.MySqlConnector, connectionString)
        : new(name, UsualDriver.MySqlConnector, connectionString, text =>
        {
            MySqlDataSourceBuilder source = new(text);
            configure(source);
            return source.Build();
        })
        {
            RecoverySource = new SourceMaker(UsualDriver.MySqlConnector.Kind, (text, tune) =>
            {
                MySqlDataSourceBuilder source = new(text);
                configure(source);
                tune(source.ConnectionStringBuilder);
                return source.UseLoggerFactory(null).Build();
            }),
        };

    private CcrBuilder Add(NamedDatabase database)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(database.Name, "name");
        if (Databases.Exists(one => one.Name.Equals(database.Name, StringComparison.OrdinalIgnoreCase)))
        {
            throw new ArgumentException($"The database '{database.Name}' is added twice: give each its own name.");
        }

        Databases.Add(database);
        return this;
    }
}

/// <summary>A database as the code or the configuration names it.</summary>
internal sealed record NamedDatabase(
    string Name, UsualDriver Driver, string? Connection, Func<string, DbDataSource>? MakeSource = null)
{
    /// <summary>Null where the connection string is all that an embedded manager needs.</summary>
    public SourceMaker? RecoverySource { get; init; }

    /// <summary>The application's own data source, instead of a connection string.</summary>
    public DbDataSource? Source { get; init; }

    /// <summary>Its kind could prepare, and it must not.</summary>
    public bool IsOnePhase { get; init; }

    public bool IsReadOnly { get; init; }
}
