using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using TransactionLogger = Microsoft.EntityFrameworkCore.Diagnostics
    .IDiagnosticsLogger<Microsoft.EntityFrameworkCore.DbLoggerCategory.Database.Transaction>;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>One of the three operations on a savepoint, with EF Core's events before and after it.</summary>
internal sealed record SavepointStep(
    string Action,
    Func<TransactionLogger, IRelationalConnection, DbTransaction, Guid, DateTimeOffset, InterceptionResult> Before,
    Func<TransactionLogger, IRelationalConnection, DbTransaction, Guid, DateTimeOffset, CancellationToken,
        ValueTask<InterceptionResult>> BeforeAsync,
    Action<TransactionLogger, IRelationalConnection, DbTransaction, Guid, DateTimeOffset> After,
    Func<TransactionLogger, IRelationalConnection, DbTransaction, Guid, DateTimeOffset, CancellationToken, Task>
        AfterAsync)
{
    public static SavepointStep Create { get; } = new(
        "CreateSavepoint",
        RelationalLoggerExtensions.CreatingTransactionSavepoint,
        RelationalLoggerExtensions.CreatingTransactionSavepointAsync,
        RelationalLoggerExtensions.CreatedTransactionSavepoint,
        RelationalLoggerExtensions.CreatedTransactionSavepointAsync);

    public static SavepointStep RollBack { get; } = new(
        "RollbackToSavepoint",
        RelationalLoggerExtensions.RollingBackToTransactionSavepoint,
        RelationalLoggerExtensions.RollingBackToTransactionSavepointAsync,
        RelationalLoggerExtensions.RolledBackToTransactionSavepoint,
        RelationalLoggerExtensions.RolledBackToTransactionSavepointAsync);

    public static SavepointStep Release { get; } = new(
        "ReleaseSavepoint",
        RelationalLoggerExtensions.ReleasingTransactionSavepoint,
        RelationalLoggerExtensions.ReleasingTransactionSavepointAsync,
        RelationalLoggerExtensions.ReleasedTransactionSavepoint,
        RelationalLoggerExtensions.ReleasedTransactionSavepointAsync);

    /// <summary>Raises the events around the operation, which an interceptor may suppress.</summary>
    public async Task RunAsync(
        TransactionEvents events, EventSubject subject, Func<Task> operation, bool blocks, CancellationToken cancel)
    {
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        try
        {
            InterceptionResult result = blocks
                ? Before(events.Logger, connection, transaction, id, now)
                : await BeforeAsync(events.Logger, connection, transaction, id, now, cancel).ConfigureAwait(false);
            if (!result.IsSuppressed)
            {
                await operation().ConfigureAwait(false);
            }

            if (blocks)
            {
                After(events.Logger, connection, transaction, id, now);
                return;
            }

            await AfterAsync(events.Logger, connection, transaction, id, now, cancel).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await events.FailedAsync(subject, Action, e, now, blocks).ConfigureAwait(false);
            throw;
        }
    }
}
