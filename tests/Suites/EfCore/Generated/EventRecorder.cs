using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Ccr.EfCore.Tests.Generated;

/// <summary>Records the events of a transaction, and writes a row at its start and before its commit.</summary>
internal sealed class EventRecorder : DbTransactionInterceptor
{
    public List<string> Events { get; } = [];

    public override async ValueTask<DbTransaction> TransactionStartedAsync(
        DbConnection connection, TransactionEndEventData eventData, DbTransaction result,
        CancellationToken cancellationToken = default)
    {
        await using DbCommand command = connection.CreateCommand();
        (command.Transaction, command.CommandText) = (result, "INSERT INTO notes VALUES ('started')");
        await command.ExecuteNonQueryAsync(cancellationToken);
        await Note("Started");
        return result;
    }

    public override async ValueTask<InterceptionResult> TransactionCommittingAsync(
        DbTransaction transaction, TransactionEventData eventData, InterceptionResult result,
        CancellationToken cancellationToken = default)
    {
        string text = $"{eventData.Context!.ChangeTracker.Entries().Count()} entities";
        await eventData.Context.Database.ExecuteSqlAsync($"INSERT INTO notes VALUES ({text})", cancellationToken);
        await Note("Committing");
        return result;
    }

    public override Task TransactionCommittedAsync(
        DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken = default) =>
        Note(eventData.Context is null ? "Committed without a context" : "Committed");

    public override Task TransactionRolledBackAsync(
        DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken = default) =>
        Note("RolledBack");

    public override void CreatedSavepoint(DbTransaction transaction, TransactionEventData eventData) =>
        Note("Savepoint");

    public override Task CreatedSavepointAsync(
        DbTransaction transaction, TransactionEventData eventData, CancellationToken cancellationToken = default) =>
        Note("SavepointAsync");

    public override void RolledBackToSavepoint(DbTransaction transaction, TransactionEventData eventData) =>
        Note("Undone");

    public override Task RolledBackToSavepointAsync(
        DbTransaction transaction, TransactionEventData eventData, CancellationToken cancellationToken = default) =>
        Note("UndoneAsync");

    public override void ReleasedSavepoint(DbTransaction transaction, TransactionEventData eventData) =>
        Note("Released");

    public override Task ReleasedSavepointAsync(
        DbTransaction transaction, TransactionEventData eventData, CancellationToken cancellationToken = default) =>
        Note("ReleasedAsync");

    private Task Note(string name)
    {
        Events.Add(name);
        return Task.CompletedTask;
    }
}
