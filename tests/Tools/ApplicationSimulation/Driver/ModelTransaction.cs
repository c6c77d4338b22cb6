using System.Data;
using System.Data.Common;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>Like Npgsql's, it learns from the server that it has ended. Like MySqlConnector's, it does not.</summary>
internal sealed class ModelTransaction(ModelConnection connection, IsolationLevel level) : DbTransaction
{
    private bool _hasEnded;

    public override IsolationLevel IsolationLevel =>
        connection.State != ConnectionState.Open ? throw new ObjectDisposedException(nameof(ModelTransaction))
        : IsOpen ? level
        : throw new InvalidOperationException("This transaction has completed.");

    protected override DbConnection? DbConnection => _hasEnded ? null : connection;

    private bool IsOpen => !_hasEnded && (connection.IsInTransaction || !connection.IsPostgreSql);

    public override void Commit() => ModelConnection.Wait(EndAsync("COMMIT", CancellationToken.None));

    public override void Rollback() => ModelConnection.Wait(EndAsync("ROLLBACK", CancellationToken.None));

    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        EndAsync("COMMIT", cancellationToken);

    public override Task RollbackAsync(CancellationToken cancellationToken = default) =>
        EndAsync("ROLLBACK", cancellationToken);

    public override async ValueTask DisposeAsync()
    {
        if (IsOpen && connection.State == ConnectionState.Open)
        {
            await RollbackAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await base.DisposeAsync();
    }

    private async Task<int> EndAsync(string sql, CancellationToken cancel)
    {
        _hasEnded = true;
        return (await connection.ExecuteAsync(sql, [], ModelCommand.Seconds, false, cancel)).Finish();
    }
}
