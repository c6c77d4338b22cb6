using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Databases.Branches.Proofs;
using Ccr.Protocol;

namespace Ccr.Resources.Xa;

/// <summary>A database that can take part in distributed transactions.</summary>
public sealed class XaDatabase
{
    /// <summary>So long what the database gives a transaction for which no level is asked is taken for known.</summary>
    private static readonly TimeSpan LevelLasts = TimeSpan.FromMinutes(1);

    private volatile bool _isLookedAt;
    private volatile bool _losesStatements;
    private volatile bool _knowsPooler;
    private volatile KnownLevel? _level;
    private volatile ServerLife? _life;

    /// <summary>Creates a database from a data source.</summary>
    /// <param name="name">The name under which it is registered with the manager.</param>
    /// <param name="source">The driver's data source, with automatic enlistment turned off.</param>
    /// <param name="dialect">The kind of database.</param>
    /// <param name="time">The clock for timeouts, or null for the system clock.</param>
    /// <exception cref="ArgumentException">The name is too long, or the source multiplexes its connections.</exception>
    public XaDatabase(string name, DbDataSource source, XaDialect dialect, TimeProvider? time = null)
        : this(name, source, dialect, local: null, time)
    {
    }

    /// <summary>Exactly one of the two dialects is set.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It sets the default clock.")]
    internal XaDatabase(
        string name, DbDataSource source, XaDialect? dialect, DecisionDialect? local, TimeProvider? time)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(source);
        Engine = (ISessionDialect?)dialect ?? local ?? throw new ArgumentNullException(nameof(dialect));
        CheckpointNotice.Give();
        if (System.Text.Encoding.UTF8.GetByteCount(name) > Limits.ServerNameOctetsMax)
        {
            throw new ArgumentException(
                $"The database's name '{name}' is longer than {Limits.ServerNameOctetsMax} bytes.", nameof(name));
        }

        DriverSettings settings = DriverSettings.Of(source);
        if (settings.IsOn("Multiplexing"))
        {
            throw new ArgumentException(
                $"The source of '{name}' has Multiplexing=true, and a branch needs a session of its own throughout: "
                + "remove it from the connection string.", nameof(source));
        }

        Name = name;
        Source = source;
        (TwoPhase, Local) = (dialect, local);
        Time = time ?? TimeProvider.System;
        Decider = new Decider(this);
        Choice = new DeciderChoice(this);
        Repair = new FailoverRepair(this);
        Standbys = dialect?.StandbysOf(Time) is { } sql ? new StandbyWatch(name, sql, () => Risks, Time) : null;
        bool hasOneWriter = local is { HasOneWriter: true };
        Pool = new PoolQueue(new DriverPool(this, settings, hasOneWriter));
        ReadPool = hasOneWriter ? new PoolQueue(new DriverPool(this, settings)) : Pool;
        Outcomes = local is null ? null : new OutcomeTable(this, local);
        IsOnePhase = Outcomes is not null;
        Sessions.Guard = (dialect as IGuardedDialect)?.CreateGuard(this);
    }

    /// <summary>
    /// Creates a PostgreSQL database that uses Npgsql, with automatic enlistment turned off. It is registered with the
    /// manager on first use. Disposing of <see cref="Source"/> closes its connections.
    /// </summary>
    /// <param name="name">Its name at the node. Do not change it: recovery finds the database by its name.</param>
    /// <param name="connectionString">The driver's connection string. The manager stores a copy.</param>
    /// <param name="databasesDecide">
    /// If true, one of a transaction's databases stores the decision (last-resource commit), in a table that Ccr
    /// creates if permitted. That is faster. If false, the manager's log stores it.
    /// </param>
    /// <exception cref="ArgumentException">The name or the connection string is not valid.</exception>
    /// <exception cref="DriverException">The program does not reference the driver.</exception>
    public static XaDatabase PostgreSql(string name, string connectionString, bool databasesDecide = true) =>
        UsualDriver.Npgsql.Make(name, connectionString, databasesDecide);

    /// <summary>A MariaDB database, by MySqlConnector; otherwise as <see cref="PostgreSql"/>.</summary>
    /// <inheritdoc cref="PostgreSql"/>
    public static XaDatabase MariaDb(string name, string connectionString, bool databasesDecide = true) =>
        UsualDriver.MySqlConnector.Make(name, connectionString, databasesDecide);

    /// <summary>A MySQL database, by MySqlConnector; otherwise as <see cref="PostgreSql"/>.</summary>
    /// <inheritdoc cref="PostgreSql"/>
    public static XaDatabase MySql(string name, string connectionString, bool databasesDecide = true) =>
        MariaDb(name, connectionString, databasesDecide);

    /// <summary>The name under which the database is registered with the manager.</summary>
    public string Name { get; }

    /// <summary>
    /// The driver's source. Its connections are outside every transaction. For connections that join one, use
    /// CreateDataSource, or UseCcr for EF Core.
    /// </summary>
    public DbDataSource Source { get; }

    /// <summary>The kind of database.</summary>
    /// <exception cref="NotSupportedException">It is from AddSqlite, AddSqlServer or AddDatabase.</exception>
    internal XaDialect Dialect => TwoPhase
        ?? throw new NotSupportedException($"{Name} is a {Engine.Product} database, which has no XA dialect.");

    /// <summary>
    /// The database that stores the commit decision when a transaction changes both (last-resource commit). That saves
    /// a flush and a round trip, and needs the table ccr.decisions. If null, the manager's log decides. Databases from
    /// <see cref="PostgreSql"/> and similar methods choose for each transaction instead.
    /// </summary>
    /// <exception cref="ArgumentException">The value is not a PostgreSQL database, or is this database.</exception>
    public XaDatabase? DecidedBy
    {
        get;
        init => field = value is null or { TwoPhase.CanDecide: true } && value != this
            ? value
            : throw new ArgumentException(
                $"{value!.Name} cannot decide for {Name}: name another PostgreSQL database.", nameof(value));
    }

    /// <summary>
    /// If true, the statements that Ccr sends with every PostgreSQL commit stay prepared. By default they are simple
    /// queries, which cost little too. It has no effect behind a pooler such as PgBouncer. After DEALLOCATE ALL, one
    /// commit fails.
    /// </summary>
    public bool KeepsStatements { get; init; }

    /// <summary>
    /// True: commands and batches of an <see cref="XaConnection"/> are the driver's own, for code that casts them to
    /// MySqlConnector's classes, or to Npgsql's under native AOT. They take neither the managed connection nor its
    /// transaction, and do not wait for other statements. The default is the AppContext switch
    /// Ccr.Resources.Xa.UseDriverCommands.
    /// </summary>
    public bool UseDriverCommands { get => field && Outcomes is null; init; } =
        AppContext.TryGetSwitch("Ccr.Resources.Xa.UseDriverCommands", out bool isOn) && isOn;

    /// <summary>
    /// The entries of the setting Ccr:AcceptedRisks, with commas between them. AddCcr sets it for its own databases.
    /// </summary>
    /// <exception cref="ArgumentException">An entry is unknown.</exception>
    public string AcceptedRisks
    {
        get => Risks.ToString();
        set => Risks = RiskList.Of(value).Complaint is { } complaint
            ? throw new ArgumentException(complaint, nameof(value))
            : RiskList.Of(value);
    }

    internal RiskList Risks { get; private set; } = RiskList.None;

    internal ISessionDialect Engine { get; }

    /// <summary>Null if its engine cannot prepare.</summary>
    internal XaDialect? TwoPhase { get; }

    /// <summary>Set if it takes part with a plain local transaction instead (ADR 0035).</summary>
    internal DecisionDialect? Local { get; }

    /// <summary>A connection has waited for a transaction that its own caller had begun on another one.</summary>
    internal bool NestsConnections { get; set; }

    /// <summary>A created connection has executed a statement.</summary>
    internal bool IsInUse { get; set; }

    /// <summary>A callback has found it. The manager's log decides all its transactions (ADR 0032).</summary>
    internal bool IsTenant { get; set; }

    /// <summary>It is never prepared, so it decides every transaction that writes to it (ADR 0035).</summary>
    internal bool IsOnePhase { get; set; }

    /// <summary>Databases with the same key share one session in a transaction. Null if it shares none.</summary>
    internal string? SessionKey => Local?.SessionKeyOf(this);

    internal ReplicaWarning? ReplicaWarning { get; set; }

    /// <summary>All its branches are read-only.</summary>
    internal bool IsReadOnly { get; set; }

    /// <summary>Null unless it has a <see cref="DecisionDialect"/>.</summary>
    internal OutcomeTable? Outcomes { get; }

    /// <summary>That of the runtime to which it was added.</summary>
    internal CcrClient? Client { get; set; }

    internal PoolQueue Pool { get; }

    /// <summary>The queue of read-only branches. It differs only if the engine has one writer at a time.</summary>
    internal PoolQueue ReadPool { get; }

    /// <summary>All databases of its application. A deadlock between replicas can pass through any of them.</summary>
    internal IReadOnlyCollection<XaDatabase> Related { get; set; } = [];

    internal bool HasLoggedLockViews { get; set; }

    internal Decider Decider { get; }

    internal DeciderChoice Choice { get; }

    /// <summary>Null: the program or the operator registers it.</summary>
    internal Registration? Registration { get; set; }

    /// <summary>True: it decides for others that say the same, and lets them decide for it.</summary>
    internal bool SharesDecisions { get; init; }

    /// <summary>Null unless the program runs its own manager.</summary>
    internal IManagerHost? Host { get; set; }

    /// <summary>Returns the embedded manager's last look at its server, if that has had a standby.</summary>
    internal Func<ServerLook?>? Replicated { get; set; }

    /// <summary>Marks the sessions of this process, where its log is in a database (ADR 0021); else null.</summary>
    internal string? SessionTag { get; set; }

    /// <summary>Null unless the database belongs to a runtime.</summary>
    internal MarkKeeper? Marks { get; set; }

    /// <summary>Null unless the database belongs to a running runtime, and its data must not be lost.</summary>
    internal ProofWriter? Proofs { get; set; }

    /// <summary>A manager in this process revokes the registration when it stops recovering the database.</summary>
    internal bool IsRecoveredFor(AtomicAction action) => (action.Client.Host ?? Host)?.Identity == action.Manager
        && Registration is { IsLeftToOperator: false } registration && registration.IsAt(action.Manager);

    internal bool LetsDecide(XaDatabase other) => DecidedBy == other || (SharesDecisions && other.SharesDecisions);

    /// <summary>True where what Ccr says may stay prepared; the first time the session is asked who it is.</summary>
    internal async ValueTask<bool> KeepsStatementsInAsync(DbConnection connection, CancellationToken cancel)
    {
        if (!KeepsStatements || _losesStatements)
        {
            return false;
        }

        if (!_isLookedAt)
        {
            if (!await Dialect.KeepsStatementsAsync(connection, cancel).ConfigureAwait(false))
            {
                _losesStatements = true;
            }

            _isLookedAt = true;
        }

        return !_losesStatements;
    }

    internal SessionHints Sessions { get; } = new();

    /// <summary>Null unless the engine reports its standbys. An embedded manager shares it.</summary>
    internal StandbyWatch? Standbys { get => Sessions.Standbys; set => Sessions.Standbys = value; }

    internal FailoverRepair Repair { get; }

    /// <summary>True once a branch has begun here.</summary>
    internal bool HasBegun => _knowsPooler;

    /// <summary>Asks once, before the first branch begins.</summary>
    internal async ValueTask LookForPoolerAsync(DbConnection connection, CancellationToken cancel)
    {
        if (!_knowsPooler)
        {
            Sessions.Pins = await Engine.NeedsPinningAsync(connection, cancel).ConfigureAwait(false);
            _knowsPooler = true;
        }
    }

    /// <summary>One session had lost what was prepared in it, so that no other is trusted to keep anything.</summary>
    internal void SawLossOf(Exception? exception)
    {
        if (exception is not null && Dialect.IsLossOfStatement(exception))
        {
            _losesStatements = true;
        }
    }

    internal TimeProvider Time { get; }

    /// <summary>
    /// The isolation level of a branch for which none is asked: the database's own. It is asked for now and then, for
    /// drivers may send one with every BEGIN.
    /// </summary>
    internal async ValueTask<IsolationLevel> LevelAsync(
        DbConnection connection, XaOpenOptions options, CancellationToken cancel)
    {
        if (TwoPhase is null || options is not { Isolation: IsolationLevel.Unspecified, Mode: BranchMode.ReadWrite })
        {
            return options.Isolation;
        }

        if (_level is not { } known || Time.GetElapsedTime(known.At) > LevelLasts)
        {
            _level = known = new KnownLevel(
                await Dialect.DefaultLevelAsync(connection, cancel).ConfigureAwait(false),
                Time.GetTimestamp());
        }

        return known.Level;
    }

    /// <summary>
    /// The timeline of the server in the life in which it has prepared a branch on this connection; it is asked once a
    /// life. 0: it does not say.
    /// </summary>
    internal async ValueTask<int> TimelineAsync(DbConnection connection, long life, CancellationToken cancel)
    {
        if (life != 0 && _life?.Started != life)
        {
            try
            {
                _life = await Dialect.LifeAsync(connection, cancel).ConfigureAwait(false);
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
            {
                if (XaDialect.IsAnswer(e, connection))
                {
                    _life = new ServerLife(life, 0); // a server that keeps no log of its own
                }
            }
        }

        return _life is { } known && known.Started == life ? known.Timeline : 0;
    }

    private sealed record KnownLevel(IsolationLevel Level, long At);
}

/// <summary>The options of a database branch.</summary>
public sealed record XaOpenOptions
{
    /// <summary>Read-write, with the database's default isolation level.</summary>
    public static XaOpenOptions Default { get; } = new();

    /// <summary>The isolation level. Unspecified uses the database's default.</summary>
    public IsolationLevel Isolation { get; init; } = IsolationLevel.Unspecified;

    /// <summary>Read-write or read-only. A read-only branch is never prepared.</summary>
    public BranchMode Mode { get; init; } = BranchMode.ReadWrite;
}
