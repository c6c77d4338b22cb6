using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>A branch's session, whose stream the sidecar uses behind Npgsql's back.</summary>
internal sealed class LentSession
{
    private static readonly ConditionalWeakTable<object, Leftovers> LeftIn = [];

    private readonly XaConnection _connection;
    private readonly object _connector;
    private readonly Stream _stream;
    private readonly Lock _lock = new();
    private Task _cancelling = Task.CompletedTask;
    private bool _isRunning;

    private LentSession(XaConnection connection)
    {
        _connection = connection;
        _connector = NpgsqlNames.Connector.ValueOf(connection.Inner)!;
        _stream = (Stream)NpgsqlNames.Stream.ValueOf(_connector)!;
        Wire = new(_stream);
    }

    public string Database => _connection.Branch.Database;

    /// <summary>Use it only in <see cref="RunAsync"/>.</summary>
    public Wire Wire { get; }

    /// <summary>Opens the database's branch in the current transaction.</summary>
    public static async Task<LentSession> OpenAsync(CcrRuntime ccr, string database, CancellationToken cancellation)
    {
        XaConnection connection = await ccr.OpenAsync(database, cancellation);
        connection.Branch.ThrowUnlessConnected();

        // Npgsql holds BEGIN back until its first statement. Behind a pooler, only a query gets the session's tag.
        bool hasPooler = connection.Branch.Where.Sessions.Pins;
        if (hasPooler || !DriverTraits.HasBegun(connection.Inner))
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = hasPooler ? "SELECT" : "SHOW transaction_isolation";
            await command.ExecuteNonQueryAsync(CancellationToken.None);
        }

        return new(connection);
    }

    /// <param name="settings">The driver's startup parameters.</param>
    /// <param name="secret">The secret of cancel requests.</param>
    public SessionStart StartOf(IReadOnlyDictionary<string, string> settings, int secret)
    {
        NpgsqlConnection inner = (NpgsqlConnection)_connection.Inner;
        Dictionary<string, string> parameters = new(inner.PostgresParameters.Count, StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string value) in inner.PostgresParameters)
        {
            parameters[name] = Ascii.IsValid(value) ? value : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(value));
        }

        return new(
            _connection.Branch.Level, parameters, settings, ((long)inner.ProcessID << 32) | (uint)secret,
            LeftIn.TryGetValue(_connector, out Leftovers? left) ? left : Leftovers.None);
    }

    /// <summary>
    /// Runs an exchange with the server as one statement of the branch. So a rollback waits for it, the deadlock
    /// detector sees it, and its error gets the meaning that it has in .NET.
    /// </summary>
    /// <param name="exchange">Returns only when the session is idle or discarded.</param>
    public Task RunAsync(Func<Task> exchange) => _connection.Statements.RunAsync(
        new Statement(this), async (_, _) =>
        {
            _ = SetRunning(true);
            try
            {
                await exchange();
                return true;
            }
            finally
            {
                await SetRunning(false); // a late cancel request must not hit the commit
            }
        },
        _connection, by: null, CancellationToken.None);

    /// <summary>Keeps the leftovers for the session's next connection.</summary>
    public void Remember(Leftovers leftovers) => LeftIn.AddOrUpdate(_connector, leftovers);

    /// <summary>Sends the server a cancel request, if an exchange is running.</summary>
    public Task CancelAsync()
    {
        lock (_lock)
        {
            // Npgsql does this only synchronously.
            return _cancelling = _isRunning && _cancelling.IsCompleted
                ? Task.Factory.StartNew(
                    SendCancel, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                : _cancelling;
        }
    }

    /// <summary>Closes the session, which rolls its work back.</summary>
    /// <param name="why">If this is a transient error, Npgsql drops its other sessions too.</param>
    /// <param name="isBusy">The server may still be running a statement, and holding its locks.</param>
    public async Task DiscardAsync(Exception why, bool isBusy)
    {
        await _stream.DisposeAsync();
        if (isBusy)
        {
            await ((ISessionBranch)_connection.Branch).AbortAsync(why.Message, static _ => { });
        }

        await SetRunning(false);
        NpgsqlNames.Break.InvokerFor(_connector)!.Invoke(_connector, why, false);
    }

    /// <summary>Reports that some work may have committed. The transaction is then never retried.</summary>
    public Exception ReportEffect(string text)
    {
        Refusal why = _connection.Branch.Of(new(RefusalCode.EffectOutside, text));
        _connection.Refuse(why);
        return new CcrRefusedException(why);
    }

    /// <summary>Returns the cancel request under way.</summary>
    private Task SetRunning(bool isRunning)
    {
        lock (_lock)
        {
            _isRunning = isRunning;
            return _cancelling;
        }
    }

    private void SendCancel()
    {
        NpgsqlNames.SendCancel.InvokerFor(_connector)!.Invoke(_connector);
        NpgsqlNames.HasSentCancel.SetValue(_connector, false);
    }

    /// <summary>Ccr cancels a running statement through its command.</summary>
    private sealed class Statement(LentSession session) : NpgsqlCommand
    {
        public override void Cancel() => _ = session.CancelAsync();
    }
}
