using Ccr.CcrManager;
using Ccr.Client.Settings;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr;

/// <summary>Code and configuration, merged and checked before anything is opened.</summary>
internal sealed class CcrSetup
{
    private const string Section = CcrManagerOptions.Section;

    private readonly bool _readsConfiguration;

    /// <exception cref="OptionsValidationException">Something is wrong; the message says what to do.</exception>
    public CcrSetup(CcrBuilder code, IConfiguration? configuration, ILoggerFactory? loggers, string? program)
    {
        (Code, Recovery.Time) = (code, code.Time);
        _readsConfiguration = (code.Configuration ?? configuration) is not null;
        Loggers = code.LoggerFactory ?? loggers ?? new StandardErrorLog();
        Logger = Loggers.CreateLogger("Ccr");
        Configuration = CcrSettings.Read(code, configuration, Logger);
        Program = string.IsNullOrWhiteSpace(program) ? AppDomain.CurrentDomain.FriendlyName : program;
        Settings = CcrSettings.Of(code, Configuration);
        Configuration.GetSection(Section).Bind(Recovery);
        MergeDatabases();
        OnePhase = new OnePhaseSetup(this);
        if (OnePhase.Complaints().ToArray() is [_, ..] unsupported)
        {
            throw Wrong(unsupported);
        }

        if (Complaints().Concat(DatabaseStore.Complaints(this)).Concat(ClusterComplaints()).ToArray()
            is [_, ..] complaints)
        {
            throw Wrong(complaints);
        }

        Services = new ServiceAddresses(Settings.Services);
        Network = ServiceNetwork.Of(this);
        Cluster = code.Cluster?.Invoke(this);
        Store = StoreSettings.Of(this);
        bool isTagged = StoreChoice.Of(Store).Kind is not (StoreKind.Directory or StoreKind.Node);
        Marks = new MarkKeeper(isTagged ? ServiceNetwork.TraitsOf(this) : MarkTraits.Calls | MarkTraits.Serves, Time);
        Recovery.SessionTag = isTagged ? Marks.Tag : null;
        Registered = [.. Recovery.Databases.Select(one => Make(one.Key, one.Value))];
        Databases = Registered.Concat(OnePhase.CreateDatabases())
            .ToDictionary(one => one.Name, StringComparer.OrdinalIgnoreCase);
        foreach (DatabaseOptions database in Recovery.Databases.Values)
        {
            // The same text as in the program's own registration, or the manager would see two databases.
            database.Connection = ConnectionUrl.ToConnectionString(database.Connection, database.Kind);
        }

        Tenants = code.Tenants.Count == 0 ? null : new TenantPools(this);
        Recovery.Tenants = Tenants?.Directory;

        // The names of tenants are not known yet.
        string[] declared = Tenants is null ? Recovery.DeclaredLossless() : [];
        foreach (string name in declared.Where(one => !Databases.ContainsKey(one)))
        {
            DatabasesLog.DeclaredDatabaseUnknown(Logger, name, string.Join(", ", Databases.Keys));
        }
    }

    public CcrBuilder Code { get; }

    /// <summary>The clock of all parts.</summary>
    public TimeProvider Time => Code.Time;

    public IConfiguration Configuration { get; }

    public ILoggerFactory Loggers { get; }

    public ILogger Logger { get; }

    public string Program { get; }

    public CcrSettings Settings { get; }

    public StoreSettings Store { get; }

    /// <summary>Null unless the log is in etcd.</summary>
    public ClusterSetup? Cluster { get; }

    /// <summary>The databases as an embedded manager takes them.</summary>
    public DatabasesOptions Recovery { get; } = new() { AreOfProgram = true };

    /// <summary>As keys of a configuration, their names mean the same in capitals.</summary>
    public IReadOnlyDictionary<string, XaDatabase> Databases { get; }

    /// <summary>Those that the manager scans: all but the databases with a <see cref="DecisionDialect"/>.</summary>
    public IReadOnlyList<XaDatabase> Registered { get; }

    public OnePhaseSetup OnePhase { get; }

    /// <summary>A log in a directory or at a node may serve other programs, so its marks have both roles.</summary>
    public MarkKeeper Marks { get; }

    /// <summary>Null unless the program has a callback that finds databases.</summary>
    public TenantPools? Tenants { get; }

    public ServiceAddresses Services { get; }

    /// <summary>Null where an embedded manager has nobody to link to.</summary>
    public CcrManager.Replicas.ReplicaNetwork? Network { get; }

    /// <summary>The host's services; null without a host.</summary>
    public IServiceProvider? Container { get; init; }

    public static OptionsValidationException Wrong(params IEnumerable<string> complaints) =>
        new(Section, typeof(CcrBuilder), complaints);

    /// <summary>True if the operator has declared that failovers of a store in this database lose nothing.</summary>
    public bool IsStoreDeclaredLossless(string database) =>
        Settings.FailoversLoseNothing || Recovery.IsDeclaredLossless(database);

    public string NoConnectionString(string name) => $"The database '{name}' has no connection string: " + (
        _readsConfiguration
            ? $"pass one, or set ConnectionStrings:{name}."
            : "the one that the program passes is null or empty.");

    private void MergeDatabases()
    {
        foreach (NamedDatabase named in Code.Databases)
        {
            string? key = Recovery.Databases.Keys
                .FirstOrDefault(name => name.Equals(named.Name, StringComparison.OrdinalIgnoreCase));
            Recovery.Databases.Remove(key ?? named.Name, out DatabaseOptions? configured);
            Recovery.Databases[named.Name] = new DatabaseOptions
            {
                Kind = named.Driver.Kind,
                Connection = named.Connection ?? configured?.Connection ?? "",
            };
            if (named.RecoverySource is { } source)
            {
                Recovery.Sources[named.Name] = source;
            }
        }

        foreach ((string name, DatabaseOptions database) in Recovery.Databases)
        {
            if (string.IsNullOrWhiteSpace(database.Connection))
            {
                database.Connection = Configuration.GetConnectionString(name) ?? "";
            }
        }

        Recovery.Kinds.ServedDrivers().ForEach(Load);
    }

    /// <summary>A driver that is not in use is optional: only a database of an earlier run may still need it.</summary>
    private void Load(UsualDriver driver)
    {
        try
        {
            Recovery.Drivers[driver.Kind] = driver.Load();
        }
        catch (DriverException e)
        {
            if (Recovery.Databases.Values.Any(one => Recovery.Kinds.Find(one.Kind)?.Name == driver.Kind))
            {
                throw new DriverException(
                    $"This program cannot load {driver.Package}. If it is trimmed (PublishTrimmed), add "
                    + $"<TrimmerRootAssembly Include=\"{driver.Package}\" /> to its project file. Otherwise run "
                    + $"'dotnet add package {driver.Package}'.", e);
            }
        }
    }

    private IEnumerable<string> Complaints()
    {
        foreach ((string name, DatabaseOptions database) in Recovery.Databases)
        {
            if (string.IsNullOrWhiteSpace(database.Connection))
            {
                yield return NoConnectionString(name);
            }

            if (!string.IsNullOrEmpty(database.Driver + database.Path))
            {
                yield return $"{Section}:Databases:{name} names a driver, and AddCcr uses the program's own Npgsql or "
                    + "MySqlConnector: remove Driver and Path.";
            }
        }

        DatabasesOptionsValidator validator = new(Configuration)
        {
            Others = [.. typeof(CcrSettings).GetProperties().Select(setting => setting.Name), nameof(Cluster)],
            IsOfApplication = true,
        };
        foreach (string complaint in validator.Validate(null, Recovery).Failures ?? [])
        {
            yield return complaint;
        }

        if (!string.IsNullOrEmpty(Configuration[$"{Section}:Node"] + Configuration[$"{Section}:Data"]))
        {
            yield return $"{Section}:Node and {Section}:Data are settings of a node. Set {Section}:NodeFolder to use a "
                + $"node, or {Section}:LogFolder and {Section}:Application for an embedded manager.";
        }

        if (Settings is { LogFolder: not null, NodeFolder: not null })
        {
            yield return "Both a log (UseLog, LogFolder) and a node (UseNode, NodeFolder) are named, and a node has "
                + "its own log: remove one.";
        }

        if (OptionalHttp.Support is null && (Settings.ServeAs is not null || Settings.Services.Count > 0))
        {
            yield return $"ServeAs and AddService ({Section}:ServeAs, {Section}:Services) need the package Ccr.Http in "
                + "the same version as Ccr.Runtime: run 'dotnet add package Ccr.Http'.";
        }

        foreach (string? name in Settings.Services.Keys.Append(Settings.ServeAs).Intersect(Recovery.Databases.Keys))
        {
            yield return $"'{name}' names both a service and a database, and the manager knows each by its name: "
                + "rename one of them.";
        }

        if (Settings.RecoveryTimeoutMs < Timeout.Infinite)
        {
            yield return $"{Section}:RecoveryTimeoutMs is {Settings.RecoveryTimeoutMs}: write milliseconds, or -1 for "
                + "no limit.";
        }
    }

    private IEnumerable<string> ClusterComplaints()
    {
        if (Code.Cluster is null && Configuration.GetSection($"{Section}:{nameof(Cluster)}").Exists())
        {
            yield return $"{Section}:Cluster needs the package Ccr.Etcd, and a call of UseCluster in AddCcr.";
        }

        if (Code.Cluster is not null && (Settings.LogFolder ?? Settings.NodeFolder ?? Settings.LogDatabase) is not null)
        {
            yield return "UseCluster keeps the log in etcd, and a directory, a node or a database is named for it too: "
                + "remove one.";
        }

        if (Code is { Cluster: not null, WhyDirectory: { } why })
        {
            yield return $"UseCluster cannot be used, because {why}. Run a node in the cluster, and call UseNode.";
        }
    }

    private XaDatabase Make(string name, DatabaseOptions database)
    {
        UsualDriver driver = Recovery.Kinds.DriverOf(database.Kind)!;
        NamedDatabase? named = Code.Databases.Find(one => one.Name == name);
        XaDatabase made = driver.Make(
            name, database.Connection, Settings.DatabasesDecide ?? true,
            DatabaseStore.Tagged(named?.MakeSource, driver, Recovery.SessionTag), Time);
        (made.IsOnePhase, made.IsReadOnly) = (named is { IsOnePhase: true }, named is { IsReadOnly: true });
        (made.Marks, made.AcceptedRisks) = (Marks, Recovery.AcceptedRisks);
        return made;
    }
}
