using System.Data.Common;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>
/// The connections of the inbox or the outbox to one database. They do not come from the application's pool, which the
/// application's transactions can exhaust.
/// </summary>
internal sealed class MessageDatabase : IAsyncDisposable
{
    private readonly ConnectionPool _pool;
    private readonly string? _tag;
    private int _opened;

    public MessageDatabase(CcrSetup setup, string name)
    {
        (Application, Time) = (setup.Databases[name], setup.Time);
        (DatabaseCatalog catalog, _tag) = (setup.Recovery.Catalog, setup.Recovery.SessionTag);
        DatabaseDefinition definition = catalog.Configured.First(one => one.Name == Name);
        (Recovery, string session) = (catalog[definition], DatabaseDrivers.SessionNameOf("messages", _tag));
        Address = ProgramDatabases.AddressOf(definition, setup.Recovery.Drivers[Kind.Name]);
        _pool = new ConnectionPool(() => catalog.Drivers.Connector(definition, session, null)(), AdmitAsync, Time);
    }

    /// <summary>The database as the application's transactions use it.</summary>
    public XaDatabase Application { get; }

    public string Name => Application.Name;

    /// <summary>The database's name on the server. Empty until a connection was opened.</summary>
    public string NameOnServer { get; private set; } = "";

    public TimeProvider Time { get; }

    /// <summary>The same database as recovery scans it.</summary>
    public SqlDatabase Recovery { get; }

    public DatabaseKind Kind => Recovery.Kind;

    public MessageSql Statements => Kind.Messages!;

    /// <summary>The host, port and database of the connection string.</summary>
    public string[] Address { get; }

    /// <summary>
    /// Identifies the database in an <see cref="OutboxAction"/>. The name cannot do that, because another version of
    /// the program may use another name.
    /// </summary>
    public string AddressHash => $"{StableHash.Of64(Encoding.UTF8.GetBytes(string.Join('/', Address))):x16}";

    /// <summary>Counts the connections that were opened. Each may lead to another server.</summary>
    public int Opened => Volatile.Read(ref _opened);

    /// <summary>
    /// Runs work on a pooled connection. An exception closes the connection, and so ends its transaction.
    /// </summary>
    public Task<T> UseAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel) =>
        _pool.UseAsync(use, null, cancel);

    /// <summary>
    /// Like <see cref="UseAsync"/>, but outside the caller's ambient transaction. The work is repeated if its
    /// connection was broken.
    /// </summary>
    public Task<T> UseDetachedAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel) =>
        DetachedTask.Run(() => _pool.RepeatAsync(use, cancel));

    public ValueTask DisposeAsync() => new(_pool.CloseRestingAsync());

    private async Task AdmitAsync(DbConnection connection, CancellationToken cancel)
    {
        await Kind.Dialect.SetUpOwnSessionAsync(connection, cancel).ConfigureAwait(false);
        await Kind.Dialect.RequirePrimaryAsync(connection, cancel).ConfigureAwait(false);
        await Statements.SetUpSessionAsync(connection, _tag, cancel).ConfigureAwait(false);
        NameOnServer = connection.Database;
        Interlocked.Increment(ref _opened);
    }
}
