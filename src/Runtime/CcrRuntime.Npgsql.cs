using System.Data;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr;

/// <content>For libraries that insist on the driver's own class.</content>
public sealed partial class CcrRuntime
{
    /// <summary>
    /// An open NpgsqlConnection for a library that takes no other class, such as Hangfire's storage, or for COPY; the
    /// caller disposes of it. Outside a transaction it is an ordinary one. In a TransactionScope it shares the session
    /// of the managed connection, and counts as enlisted: it begins no transaction of its own, closing it does nothing,
    /// and the scope's end closes it. Only one of the two may execute a command at a time.
    /// </summary>
    /// <remarks>A service's handler calls it in RunAsync. That work belongs to the caller's transaction.</remarks>
    /// <exception cref="ArgumentException">No such database was added, or it is no PostgreSQL database.</exception>
    /// <exception cref="InvalidOperationException">The code works for a transaction, but in no scope.</exception>
    /// <exception cref="TransactionAbortedException">The transaction has ended.</exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was done.</exception>
    public NpgsqlConnection OpenNpgsql(string database)
    {
        XaDatabase known = Database(database);
        if (known.Source is not NpgsqlDataSource source)
        {
            throw new ArgumentException(
                $"{known.Name} is not a PostgreSQL database: use OpenAsync or CreateConnection.", nameof(database));
        }

        WorkPlace place = TransactionContext.Locate();
        if (place is not (WorkPlace.Handler or WorkPlace.Middleware) && place.DriverScope is { } scope)
        {
            XaConnection managed = Open(database);
            NpgsqlConnection lent = (NpgsqlConnection?)LentConnection.Of(managed, scope)
                ?? throw new NotSupportedException(
                    $"Ccr cannot lend a connection of Npgsql {typeof(NpgsqlConnection).Assembly.GetName().Version}: "
                    + "use Npgsql 10 or 11, or give the library connections of its own and call Assist in the scope.");
            managed.Open(); // throws if the branch has ended meanwhile
            return lent;
        }

        // Such libraries would make a scope of their own, and Npgsql would try to begin a second transaction.
        return place.Join() is null
            ? OpenOutside(known, source)
            : throw new InvalidOperationException(
                $"An NpgsqlConnection to {known.Name} needs RunAsync to join this transaction. "
                + (place is not WorkPlace.InRequest
                    ? "Use RunAsync instead of BeginAsync, or begin with a TransactionScope. "
                    : "Move this call into the work of RunAsync, with its scope if it has one. In a handler, that work "
                        + "joins the caller. ")
                + "For work that commits on its own, use CcrAmbient.EnterNothing().");
    }

    /// <summary>Ccr does not see the statements of this connection, so the server must reject a write.</summary>
    private static NpgsqlConnection OpenOutside(XaDatabase database, NpgsqlDataSource source)
    {
        if (!EscapedWrites.AreWatched)
        {
            return source.OpenConnection();
        }

        NpgsqlConnection connection = source.CreateConnection();
        connection.StateChange += (_, change) =>
        {
            // At each Open, because libraries close a connection and open it again.
            if (change is { OriginalState: ConnectionState.Closed, CurrentState: ConnectionState.Open }
                && EscapedWrites.AreWatched && Blocking.Run(EscapedWrites.AreForbiddenAsync(database.Name)))
            {
                Blocking.Run(Sql.ExecuteAsync(connection, database.Engine.ReadOnly!.Begin, default, blocks: true));
            }
        };
        try
        {
            connection.Open();
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
