using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>
/// MySqlConnector's cancellation callback throws between a reset of the socket and the end of the read that sees it.
/// That moment is too short to hit with a server, so the driver here stays in it.
/// </summary>
public sealed class DriverCancellationTests
{
    [Theory]
    [InlineData("execute")]
    [InlineData("scalar")]
    [InlineData("rows")]
    [InlineData("settings")]
    public async Task A_driver_that_fails_to_cancel_fails_the_statement_and_not_the_canceller(string kind)
    {
        using CancellationTokenSource stopping = new();
        await using ResetConnection connection = new();
        Task statement = kind switch
        {
            "execute" => Sql.ExecuteAsync(connection, "SELECT 1", stopping.Token),
            "scalar" => Sql.ScalarAsync(connection, "SELECT 1", stopping.Token),
            "rows" => Sql.RowsAsync(connection, "SELECT 1", row => row[0], stopping.Token),
            _ => new SettingsSession(connection, Blocks: false, stopping.Token).QueryAsync("SELECT 1"),
        };
        Assert.False(statement.IsCompleted);

        await stopping.CancelAsync();

        await Assert.ThrowsAsync<EndOfStreamException>(() => statement);
    }

    private sealed class ResetConnection : DbConnection
    {
        [AllowNull]
        public override string ConnectionString { get; set; } = "";

        public override string Database => "";

        public override string DataSource => "";

        public override string ServerVersion => "";

        public override ConnectionState State => ConnectionState.Open;

        public override void Open() => throw new NotSupportedException();

        public override void Close() => throw new NotSupportedException();

        public override void ChangeDatabase(string databaseName) => throw new NotSupportedException();

        protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
            throw new NotSupportedException();

        protected override DbCommand CreateDbCommand() => new ResetCommand();
    }

    private sealed class ResetCommand : DbCommand
    {
        [AllowNull]
        public override string CommandText { get; set; } = "";

        public override int CommandTimeout { get; set; }

        public override CommandType CommandType { get; set; }

        public override bool DesignTimeVisible { get; set; }

        public override UpdateRowSource UpdatedRowSource { get; set; }

        protected override DbConnection? DbConnection { get; set; }

        protected override DbTransaction? DbTransaction { get; set; }

        protected override DbParameterCollection DbParameterCollection => throw new NotSupportedException();

        public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
            WaitAsync<int>(cancellationToken);

        public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
            WaitAsync<object?>(cancellationToken);

        public override int ExecuteNonQuery() => throw new NotSupportedException();

        public override object? ExecuteScalar() => throw new NotSupportedException();

        public override void Cancel() => throw new NotSupportedException();

        public override void Prepare() => throw new NotSupportedException();

        protected override Task<DbDataReader> ExecuteDbDataReaderAsync(
            CommandBehavior behavior, CancellationToken cancellationToken) =>
            WaitAsync<DbDataReader>(cancellationToken);

        protected override DbParameter CreateDbParameter() => throw new NotSupportedException();

        protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
            throw new NotSupportedException();

        private static Task<T> WaitAsync<T>(CancellationToken cancel)
        {
            TaskCompletionSource<T> read = new(TaskCreationOptions.RunContinuationsAsynchronously);
            cancel.Register(() =>
            {
                read.SetException(new EndOfStreamException());
                throw new SocketException((int)SocketError.NotConnected);
            });
            return read.Task;
        }
    }
}
