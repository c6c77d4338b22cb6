using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>A connection that behaves as Npgsql's or MySqlConnector's. Ccr finds some members by their names.</summary>
internal sealed class ModelConnection : DbConnection
{
    private const int ConnectSeconds = 15;

    /// <summary>How long a driver waits for the effect of a cancellation, before it closes the connection.</summary>
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(2);

    private readonly ModelDataSource _dataSource;
    private Link? _link;
    private bool _hasUnsentBegin;

    static ModelConnection() => NpgsqlConnector.Register();

    [SuppressMessage("Usage", "CA1816", Justification = "The finalizer's thread is outside the simulation.")]
    public ModelConnection(ModelDataSource source)
    {
        GC.SuppressFinalize(this);
        _dataSource = source;
    }

    [AllowNull]
    public override string ConnectionString
    {
        get => _dataSource.ConnectionString;
        set => throw new NotSupportedException();
    }

    public override string Database => _dataSource.Server.Database;

    public override string DataSource => _dataSource.Server.Host;

    public override string ServerVersion => IsPostgreSql ? "15.0" : "10.11.0-MariaDB";

    public override ConnectionState State =>
        _link is { IsBroken: false } ? ConnectionState.Open : ConnectionState.Closed;

    public override bool CanCreateBatch => IsPostgreSql;

    public bool IsPostgreSql => _dataSource.Server.IsPostgreSql;

    public int ProcessID => _link?.Session?.Id ?? 0;

    public NpgsqlConnector? Connector => _link is { IsBroken: false } link ? link.Connector : null;

    /// <summary>What the server has last reported.</summary>
    public bool IsInTransaction { get; private set; }

    public static T Wait<T>(Task<T> task)
    {
        Task.WhenAny(task).Wait(Timeout.Infinite);
        return task.GetAwaiter().GetResult();
    }

    public override void Open() => Wait(OpenLinkAsync(CancellationToken.None));

    public override Task OpenAsync(CancellationToken cancellationToken) => OpenLinkAsync(cancellationToken);

    public override void Close()
    {
        (Link? link, _link, IsInTransaction, _hasUnsentBegin) = (_link, null, false, false);
        if (link is not null)
        {
            _dataSource.Return(link);
        }
    }

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException();

    public void Cancel() => _link?.Cancel();

    /// <summary>Returns the results. The reader throws an error when it has reached the statement.</summary>
    public async Task<ModelReader> ExecuteAsync(
        string sql, Dictionary<string, object?> parameters, int seconds, bool isOneByOne, CancellationToken cancel)
    {
        (List<Relation> results, Exception? error) =
            await SendAsync(sql, parameters, seconds, isOneByOne, cancelsAtServer: true, cancel);
        return new(results, error, IsPostgreSql);
    }

    /// <summary>Returns the results that have arrived, and the error that follows them.</summary>
    public async Task<(List<Relation> Results, Exception? Error)> SendAsync(
        string sql, Dictionary<string, object?> parameters, int seconds, bool isOneByOne, bool cancelsAtServer,
        CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        Link link = State == ConnectionState.Open ? _link! : throw new InvalidOperationException("It is not open.");
        Request request = new(_hasUnsentBegin ? $"BEGIN; {sql}" : sql, parameters) { AnswersOneByOne = isOneByOne };
        _hasUnsentBegin = false;
        Task answer = link.SendAsync(request);
        TimeSpan timeout = seconds == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(seconds);
        await answer.WaitAsync(timeout, TimeProvider.System, cancel)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isInterrupted = !answer.IsCompleted;
        if (isInterrupted && cancelsAtServer)
        {
            link.Cancel();
            await answer.WaitAsync(CancelTimeout, TimeProvider.System, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!answer.IsCompleted)
        {
            link.Break();
        }

        Exception? error = answer.Exception?.InnerException ?? request.Error;
        if (isInterrupted && error is not null)
        {
            error = cancel.IsCancellationRequested
                ? new OperationCanceledException(cancel)
                : new ServerException("The command has timed out", new TimeoutException());
        }

        // A server that ends the session sends the results that it has before its error.
        bool hasAll = answer.IsCompletedSuccessfully || error is ServerException { SqlState: not null };
        IsInTransaction = request.EndsInTransaction;
        return ([.. request.Results.Take(hasAll ? int.MaxValue : isOneByOne ? 1 : 0)], error);
    }

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        Wait(BeginDbTransactionAsync(isolationLevel, CancellationToken.None).AsTask());

    /// <summary>Npgsql sends BEGIN together with the next statement.</summary>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken)
    {
        if (IsPostgreSql && State == ConnectionState.Open)
        {
            _hasUnsentBegin = IsInTransaction = true;
        }
        else
        {
            (await ExecuteAsync("START TRANSACTION", [], ModelCommand.Seconds, false, cancellationToken)).Finish();
        }

        return new ModelTransaction(this, isolationLevel);
    }

    protected override DbCommand CreateDbCommand() => new ModelCommand { Connection = this };

    protected override DbBatch CreateDbBatch() => new ModelBatch { Connection = this };

    protected override void Dispose(bool disposing)
    {
        Close();
        base.Dispose(disposing);
    }

    private async Task<Link> OpenLinkAsync(CancellationToken cancel)
    {
        (Link link, Task connected) = _dataSource.Take();
        await connected.WaitAsync(TimeSpan.FromSeconds(ConnectSeconds), TimeProvider.System, cancel)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!connected.IsCompleted)
        {
            link.Break(new ServerException("Failed to connect", new TimeoutException()));
            cancel.ThrowIfCancellationRequested();
        }

        await connected;
        link.Connector.Owner = this;
        return _link = link;
    }

    /// <summary>Ccr closes the driver's socket to end the wait for a commit.</summary>
    internal sealed class LinkSocket(Link link) : Socket(AddressFamily.Unix, SocketType.Stream, default)
    {
        public Link Link => link;

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                link.Break();
            }

            base.Dispose(disposing);
        }
    }
}
