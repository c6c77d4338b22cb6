using System.Data;
using System.Data.Common;
using Npgsql;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>A batch without parameters. It borrows Npgsql's classes for its commands.</summary>
internal sealed class ModelBatch : DbBatch
{
    public override int Timeout { get; set; } = ModelCommand.Seconds;

    /// <summary>Ccr sets it by its name, as it does Npgsql's.</summary>
    public bool EnableErrorBarriers { get; set; }

    protected override DbBatchCommandCollection DbBatchCommands { get; } = new NpgsqlBatch().BatchCommands;

    protected override DbConnection? DbConnection { get; set; }

    protected override DbTransaction? DbTransaction { get; set; }

    public override void Cancel() => ((ModelConnection)Connection!).Cancel();

    public override void Prepare() => throw new NotSupportedException();

    public override Task PrepareAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public override int ExecuteNonQuery() => ModelConnection.Wait(RunAsync(default)).Finish();

    public override object? ExecuteScalar() => ModelConnection.Wait(RunAsync(default)).Scalar();

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        (await RunAsync(cancellationToken)).Finish();

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        (await RunAsync(cancellationToken)).Scalar();

    protected override DbBatchCommand CreateDbBatchCommand() => new NpgsqlBatchCommand();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        ModelConnection.Wait(RunAsync(default));

    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) => await RunAsync(cancellationToken);

    private Task<ModelReader> RunAsync(CancellationToken cancel) => ((ModelConnection)Connection!).ExecuteAsync(
        string.Join("; ", BatchCommands.Select(one => one.CommandText)), [], Timeout, EnableErrorBarriers, cancel);
}
