using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.Sidecar.Messages;
using Ccr.Sidecar.PostgreSql;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>A branch's session, whose stream the sidecar uses behind Npgsql's back.</summary>
internal sealed class LentSession
{
    /// <summary>The wait for a server to end a session. A frozen one never answers.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    private static readonly object? InTransaction =
        NpgsqlNames.InTransaction.StaticValueIn(NpgsqlNames.InTransaction.LoadType());

    private static readonly ConditionalWeakTable<XaBranch, Lazy<Task<LentSession>>> OfBranch = [];

    /// <summary>Npgsql's values can be those of a program, after a service's rollback to a savepoint.</summary>
    private static readonly ConditionalWeakTable<object, Dictionary<string, string>> FirstParameters = [];

    private readonly XaConnection _connection;
    private readonly object _connector;
    private readonly Stream _stream;
    private readonly Lock _lock = new();
    private Task _cancelling = Task.CompletedTask;
    private bool _isRunning;

    private LentSession(XaConnection connection, bool hasSnapshot)
    {
        NpgsqlConnection inner = (NpgsqlConnection)connection.Inner;
        (_connection, ProcessId) = (connection, inner.ProcessID);
        _connector = NpgsqlNames.Connector.ValueOf(inner)!;
        _stream = (Stream)NpgsqlNames.Stream.ValueOf(_connector)!;
        Wire = new(_stream);
        Shared = new(
            connection.Branch.Level, FirstParameters.GetOrAdd(_connector, _ => ParametersOf(inner)),
            connection.Branch.Where.Sessions.Pins)
        {
            HasSnapshot = hasSnapshot,
            NoteEffects = connection.Branch.Effects!.Note,
            ChangeLevel = level =>
            {
                connection.Branch.Level = level;
                return connection.Statements.Undone.Open;
            },
        };
        connection.AddFinalStatement(Shared.BeforeCommit);
        connection.RollbackStatement = Shared.BeforeRollback();
        connection.Statements.Triggers = new DeferredTriggers(connection.Branch, Shared);

        // Npgsql would clean the session only at its next use. A retry must not meet the locks of a rollback.
        connection.Releasing += released => Shared.HasLocks ? released.QueryAsync(LockSql.Release) : Task.CompletedTask;
        connection.ResetsSession = true;
    }

    public int ProcessId { get; }

    public SharedSession Shared { get; }

    public SessionTurn Turn { get; } = new();

    /// <summary>Null unless this is the database of Sidecar:Messages.</summary>
    public SendingBranch? Messages { get; private set; }

    /// <summary>Use it only in <see cref="RunAsync"/>.</summary>
    public Wire Wire { get; }

    /// <summary>Opens the database's branch in the current transaction, unless it is open.</summary>
    public static async Task<LentSession> OpenAsync(CcrRuntime ccr, string database, CancellationToken cancellation)
    {
        XaConnection connection = await ccr.OpenAsync(database, cancellation).AsTask().WaitAsync(cancellation);
        connection.Branch.ThrowUnlessConnected();
        return await OfBranch.GetOrAdd(connection.Branch, _ => new(() => BeginAsync(ccr, connection))).Value
            .WaitAsync(cancellation);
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
                await SendBeginAsync();
                await exchange();
                return true;
            }
            finally
            {
                await SetRunning(false); // a late cancel request must not hit the commit
            }
        },
        _connection, by: null, CancellationToken.None);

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
        Task ending = Task.WhenAll(
            isBusy ? ((ISessionBranch)_connection.Branch).AbortAsync(why.Message, null) : Task.CompletedTask,
            SetRunning(false));
        await ending.WaitAsync(Patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _cancelling = Task.CompletedTask; // it can no longer hit a commit
        NpgsqlNames.Break.InvokerFor(_connector)!.Invoke(_connector, why, false);
    }

    /// <summary>Reports that some work may have committed. The transaction is then never retried.</summary>
    public Exception ReportEffect(string text)
    {
        Refusal why = _connection.Branch.Of(new(RefusalCode.EffectOutside, text));
        _connection.Refuse(why);
        return new CcrRefusedException(why);
    }

    private static async Task<LentSession> BeginAsync(CcrRuntime ccr, XaConnection connection)
    {
        // A pooler's session may need a tag, which takes a query.
        XaDatabase database = connection.Branch.Where;
        bool needsTag = database is { Sessions.Pins: true, SessionTag: { } tag }
            && !database.Engine.TagTransaction(connection.Inner, tag, SqlScript.Empty);
        if (needsTag)
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = "SELECT";
            await command.ExecuteNonQueryAsync(CancellationToken.None);
        }

        LentSession session = new(connection, hasSnapshot: needsTag);
        if (ccr.Setup.Container?.GetService<SentMessages>() is { } sent)
        {
            session.Messages = await sent.JoinAsync(connection, session);
        }

        return session;
    }

    private static Dictionary<string, string> ParametersOf(NpgsqlConnection connection) =>
        connection.PostgresParameters.ToDictionary(
            one => one.Key, one => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(one.Value)),
            StringComparer.OrdinalIgnoreCase);

    /// <summary>Npgsql holds BEGIN back until its own first statement. The machine skips the responses.</summary>
    private async ValueTask SendBeginAsync()
    {
        if (NpgsqlNames.HeldResponses.ValueOf(_connector) is int count and > 0)
        {
            NpgsqlNames.HeldResponses.SetValue(_connector, 0);
            NpgsqlNames.Status.SetValue(_connector, InTransaction);
            Shared.ForeignResponses = count;
            await (Task)NpgsqlNames.Flush.InvokerFor(_connector)!.Invoke(_connector, true, CancellationToken.None)!;
        }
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
