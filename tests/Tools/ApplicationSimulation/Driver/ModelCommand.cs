using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Npgsql;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>A command of a <see cref="ModelConnection"/>. It borrows Npgsql's classes for its parameters.</summary>
internal sealed class ModelCommand : DbCommand
{
    public const int Seconds = 30;

    private DbParameterCollection? _parameters;

    [SuppressMessage("Usage", "CA1816", Justification = "It holds nothing that needs a finalizer.")]
    public ModelCommand() => GC.SuppressFinalize(this);

    [AllowNull]
    public override string CommandText { get; set; } = "";

    public override int CommandTimeout { get; set; } = Seconds;

    public override CommandType CommandType { get; set; } = CommandType.Text;

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    protected override DbConnection? DbConnection { get; set; }

    protected override DbTransaction? DbTransaction { get; set; }

    protected override DbParameterCollection DbParameterCollection =>
        _parameters ??= new NpgsqlBatchCommand().Parameters;

    public override void Cancel() => ((ModelConnection)Connection!).Cancel();

    public override void Prepare()
    {
    }

    public override int ExecuteNonQuery() => ModelConnection.Wait(RunAsync(default)).Finish();

    public override object? ExecuteScalar() => ModelConnection.Wait(RunAsync(default)).Scalar();

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        (await RunAsync(cancellationToken)).Finish();

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        (await RunAsync(cancellationToken)).Scalar();

    protected override DbParameter CreateDbParameter() => new NpgsqlParameter();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        ModelConnection.Wait(RunAsync(default));

    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) => await RunAsync(cancellationToken);

    private Task<ModelReader> RunAsync(CancellationToken cancel) => ((ModelConnection)Connection!).ExecuteAsync(
        CommandText,
        (_parameters?.Cast<DbParameter>() ?? []).Index().ToDictionary(
            one => one.Item.ParameterName is "" ? $"{one.Index + 1}" : one.Item.ParameterName.TrimStart('@'),
            one => one.Item.Value switch { DBNull => null, int number => (long)number, var value => value }),
        CommandTimeout,
        isOneByOne: false,
        cancel);
}
