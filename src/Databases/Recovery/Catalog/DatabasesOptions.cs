using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Ccr.Resources.Databases;

/// <summary>What an operator may set of a node's databases: the configuration section "Ccr".</summary>
[SuppressMessage("Design", "CA1001", Justification = "The catalog closes idle connections by itself.")]
public sealed class DatabasesOptions
{
    /// <summary>The configuration section.</summary>
    public const string Section = "Ccr";

    /// <summary>Creates the default options.</summary>
    public DatabasesOptions() => Catalog = new DatabaseCatalog(this);

    /// <summary>The databases by name, each with its <c>Kind</c> and <c>Connection</c>.</summary>
    public Dictionary<string, DatabaseOptions> Databases { get; } = new(StringComparer.Ordinal);

    /// <summary>The time between scans of an idle database for prepared transactions. -1 turns them off.</summary>
    public int ScanIntervalMs { get; set; } = 30_000;

    /// <summary>The manager warns if a server allows fewer prepared transactions.</summary>
    public int BranchesExpected { get; set; } = DatabaseLimits.BranchesExpected;

    /// <summary>The databases whose failovers never lose a confirmed write. Commas separate the names.</summary>
    public string FailoversLoseNothingIn { get; set; } = "";

    /// <summary>
    /// A list of <c>standby-never-promoted:NAME</c>, <c>disposable-database:NAME</c> and <c>etcd-without-tls</c>. In
    /// one string, commas separate the entries.
    /// </summary>
    public string AcceptedRisks { get; set; } = "";

    /// <summary>The manager's own drivers, by kind: "postgresql", "mysql".</summary>
    public Dictionary<string, DbProviderFactory> Drivers { get; } = new(StringComparer.Ordinal);

    internal DatabaseKinds Kinds { get; } = new();

    /// <summary>True when they are those of one program, with its own connection strings (AddCcr).</summary>
    internal bool AreOfProgram { get; init; }

    /// <summary>Ends the names of this process's sessions, where its log is in a database (ADR 0021).</summary>
    internal string? SessionTag { get; set; }

    /// <summary>Why only databases of this machine may be registered, or null.</summary>
    internal string? WhyOnlyLocal { get; set; }

    /// <summary>What the program registers later, where its log is in a database.</summary>
    internal AddedDatabases Added { get; set; } = new(null);

    /// <summary>Null unless the program has a callback that finds databases.</summary>
    internal TenantDirectory? Tenants { get; set; }

    /// <summary>A field, because the generated configuration binder follows every property.</summary>
    internal readonly DatabaseCatalog Catalog;

    /// <summary>The program's one-phase databases that are not served, and are only asked for decisions.</summary>
    /// <remarks>A field, because the generated configuration binder follows every property.</remarks>
    internal readonly List<Xa.OutcomeTable> OnePhase = [];

    /// <summary>The names of those that are served.</summary>
    internal HashSet<string> NeverPrepared { get; } = new(StringComparer.Ordinal);

    /// <summary>The application's clock, for the parts that outlive a manager.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The default, which AddCcr replaces.")]
    internal TimeProvider Time = TimeProvider.System;

    /// <summary>The databases whose data source needs more than the connection string.</summary>
    internal Dictionary<string, SourceMaker> Sources { get; } = new(StringComparer.Ordinal);

    /// <exception cref="IOException">One is of an unknown kind.</exception>
    internal DatabaseDefinition[] Definitions => [.. Databases.Select(one => new DatabaseDefinition(
        one.Key, Kinds.Find(one.Value.Kind)?.Name
            ?? throw new IOException($"{Section}:Databases:{one.Key}: {Kinds.NoSuchKind(one.Value.Kind)}"),
        one.Value.Connection, one.Value.Driver, one.Value.Path))];

    /// <inheritdoc cref="DatabaseKinds.LoadDrivers"/>
    internal void LoadDrivers() => Kinds.LoadDrivers(Drivers);

    internal string[] DeclaredLossless() =>
        $"{FailoversLoseNothingIn}".Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    internal bool IsDeclaredLossless(string name) =>
        DeclaredLossless().Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Parses <see cref="AcceptedRisks"/>.</summary>
    internal Xa.RiskList Risks() => Xa.RiskList.Of(AcceptedRisks);

    internal bool IsTenant(string name) => Tenants?.Has(name) == true;

    /// <summary>Serves databases of another kind, beside those of PostgreSQL, MySQL and MariaDB.</summary>
    /// <exception cref="ArgumentException">One of its names means another kind.</exception>
    public void AddKind(DatabaseKind kind)
    {
        ArgumentNullException.ThrowIfNull(kind);
        Kinds.Add(kind);
    }
}

/// <summary>Builds a data source as the program does: with its password provider, certificates and callbacks.</summary>
/// <param name="Kind">The kind of database that it is for.</param>
/// <param name="Make">Takes the connection string, and what the manager changes after the program's settings.</param>
internal sealed record SourceMaker(string Kind, Func<string, Action<DbConnectionStringBuilder>, DbDataSource> Make);

/// <summary>One database, as it stands in the configuration.</summary>
public sealed class DatabaseOptions
{
    /// <summary>"postgresql" or "mysql" (MariaDB, too), or another usual name of these.</summary>
    public string Kind { get; set; } = "postgresql";

    /// <summary>The driver's connection string.</summary>
    public string Connection { get; set; } = "";

    /// <summary>Empty: the manager's own driver; else "TYPE, ASSEMBLY" of a DbProviderFactory.</summary>
    public string Driver { get; set; } = "";

    /// <summary>Empty, or the file of that assembly.</summary>
    public string Path { get; set; } = "";
}
