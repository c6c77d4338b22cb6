using System.Data.Common;
using Ccr.Client.Settings;
using Ccr.Databases.Branches.Application;

namespace Ccr.Resources.Xa;

/// <content>The database that it connects to. The connection of a DbContext takes another connection string.</content>
internal partial class JoiningConnection
{
    private JoiningDataSource? _home;
    private Action? _opensUnmanaged;

    /// <summary>The connection string for work outside a transaction, or null to use Ccr's data source.</summary>
    private string? _otherString;

    /// <summary>
    /// True if the connection string names no database of Ccr. The connection then behaves like the driver's.
    /// </summary>
    private bool _isUnmanaged;

    /// <summary>
    /// The pool that the connection uses outside a transaction, or null if it uses a pool of the driver.
    /// </summary>
    public DbDataSource? Pool => _otherString is null ? _database.Source : null;

    /// <summary>Why the connection must not be opened to a database of Ccr, or null.</summary>
    public string? Rejection { get; set; }

    public bool IsUnmanaged => _isUnmanaged;

    /// <summary>The DbContext that has this connection from UseCcr, or null.</summary>
    public IConnectionContext? Context { get; set; }

    /// <summary>Is called with each of the driver's connections before it is used, perhaps repeatedly.</summary>
    public Action<DbConnection>? Initialize { get; set; }

    /// <summary>A connection string for the same database with another user or time zone, which cannot join.</summary>
    public string? OtherUser { get; set; }

    /// <summary>The driver's connection that is used outside a transaction.</summary>
    public DbConnection DriverConnection => _alone;

    /// <param name="source">The database that UseCcr was given.</param>
    /// <param name="opensUnmanaged">Called before the connection is opened to a database that is not Ccr's.</param>
    /// <param name="isKeptOpen">
    /// Returns true while the context has opened the connection, and has not closed it.
    /// </param>
    public static JoiningConnection ForContext(JoiningDataSource source, Action opensUnmanaged, Func<bool> isKeptOpen)
    {
        JoiningConnection connection = To(source.Database, source.ConnectionString);
        (connection._home, connection._opensUnmanaged, connection._isKeptOpen) = (source, opensUnmanaged, isKeptOpen);
        return connection;
    }

    /// <summary>A closed connection of the driver's class, to the same database.</summary>
    public DbConnection CreateDriverConnection()
    {
        if (Pool is { } pool)
        {
            return pool.CreateConnection();
        }

        DbConnection connection = _home!.Driver.CreateConnection()!;
        connection.ConnectionString = _otherString;
        return connection;
    }

    /// <summary>
    /// Closes the connection if the context's interceptors fail, so that no statement runs without them.
    /// </summary>
    private async ValueTask<bool> TellContextAsync(bool blocks, CancellationToken cancellation)
    {
        if (_joined is null || Context is null)
        {
            return false;
        }

        try
        {
            await Context.UsesAsync(blocks, cancellation).ConfigureAwait(false);
            return true;
        }
        catch
        {
            CloseSession();
            throw;
        }
    }

    /// <summary>The connection of a context with a transaction is always open, so programs do not open it.</summary>
    private void UseForContext()
    {
        if (IsOpen)
        {
            Blocking.Run(TellContextAsync(blocks: true, CancellationToken.None));
            return;
        }

        Open();
    }

    private bool IsOtherUser(string? text) => text is not null && text == OtherUser;

    private void ThrowIfOtherUser()
    {
        if (IsOtherUser(_otherString))
        {
            throw new InvalidOperationException(
                $"The context's connection string names {_database.Name} with another user or time zone than Ccr's, "
                + "which a transaction would replace, so nothing was executed. Remove that string, for example from "
                + "OnConfiguring, and use SET ROLE for a tenant's role. For work outside the transaction, use "
                + "TransactionScopeOption.Suppress.");
        }
    }

    private void Retarget(string? connectionString)
    {
        if (_home is null)
        {
            throw XaConnection.FixedSettings(_database.Name, ConnectionString, connectionString);
        }

        JoiningDataSource? found =
            _home.Find(connectionString) ?? (IsOtherUser(connectionString) ? _home : null);
        found = found?.IsOptedOutBy(connectionString) == true ? null : found;
        string? other = found?.Has(connectionString) == true ? null : connectionString ?? "";
        JoiningDataSource source = found ?? _home;
        if (other == _otherString && source.Database == _database)
        {
            return;
        }

        if (IsOpen)
        {
            throw new InvalidOperationException(
                $"The connection to {Database} is open: close it before you change its connection string.");
        }

        if (other is not null && _database.Local is null)
        {
            DriverKeywords.RejectMisplacedPassword(other, other);
        }

        Close();
        _alone.Dispose();
        (_database, _otherString, _isUnmanaged) = (source.Database, other, found is null);
        _shownString = source.ConnectionString;
        Attach(CreateDriverConnection());
    }
}
