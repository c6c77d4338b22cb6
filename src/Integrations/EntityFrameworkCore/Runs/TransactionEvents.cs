using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>The transaction that an event is about.</summary>
internal readonly record struct EventSubject(IRelationalConnection Connection, DbTransaction Transaction, Guid Id);

/// <summary>
/// Raises EF Core's events of a transaction. Each has a synchronous and an asynchronous form, and an interceptor often
/// implements only the one that its program has called. RunAsync begins and ends the transaction in the program's
/// place, so it raises the form that the interceptors implement.
/// </summary>
internal sealed class TransactionEvents(IServiceProvider context)
{
    private static readonly ConcurrentDictionary<Type, string[]> Methods = new();

    private readonly HashSet<string> _implemented = [.. InterceptorsOf(context).SelectMany(MethodsOf)];

    public IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> Logger { get; } =
        context.GetRequiredService<IDiagnosticsLogger<DbLoggerCategory.Database.Transaction>>();

    public bool HasInterceptor => _implemented.Count > 0;

    /// <summary>Raises TransactionStarting and TransactionStarted.</summary>
    public async Task StartAsync(EventSubject subject, bool blocks, CancellationToken cancellation)
    {
        const IsolationLevel Level = IsolationLevel.Unspecified;
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        bool isSynchronous = IsSynchronous(nameof(IDbTransactionInterceptor.TransactionStarting), blocks);
        InterceptionResult<DbTransaction> own = isSynchronous
            ? Logger.TransactionStarting(connection, Level, id, now)
            : await Logger.TransactionStartingAsync(connection, Level, id, now, cancellation).ConfigureAwait(false);
        if (own.HasResult)
        {
            // The interceptor's transaction is a savepoint, whose beginning has checked the isolation level.
            await own.Result.CommitAsync(cancellation).ConfigureAwait(false);
        }

        DbTransaction started = IsSynchronous(nameof(IDbTransactionInterceptor.TransactionStarted), blocks)
            ? Logger.TransactionStarted(connection, transaction, id, now, TimeSpan.Zero)
            : await Logger.TransactionStartedAsync(connection, transaction, id, now, TimeSpan.Zero, cancellation)
                .ConfigureAwait(false);
        if (started != transaction)
        {
            throw new InvalidOperationException(
                $"An interceptor of {connection.Context.GetType().Name} replaces the transaction in "
                + "TransactionStarted, but RunAsync would not commit that one. Return the transaction that it gets.");
        }
    }

    /// <summary>Raises TransactionCommitting. Returns false if an interceptor has suppressed the commit.</summary>
    public async Task<bool> CommittingAsync(EventSubject subject, CancellationToken cancellation)
    {
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        InterceptionResult result = IsSynchronous(nameof(IDbTransactionInterceptor.TransactionCommitting))
            ? Logger.TransactionCommitting(connection, transaction, id, now)
            : await Logger.TransactionCommittingAsync(connection, transaction, id, now, cancellation)
                .ConfigureAwait(false);
        return !result.IsSuppressed;
    }

    public Task CommittedAsync(EventSubject subject, DateTimeOffset began)
    {
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        TimeSpan duration = DateTimeOffset.UtcNow - began;
        if (!IsSynchronous(nameof(IDbTransactionInterceptor.TransactionCommitted)))
        {
            return Logger.TransactionCommittedAsync(connection, transaction, id, began, duration);
        }

        Logger.TransactionCommitted(connection, transaction, id, began, duration);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Raises TransactionRollingBack and TransactionRolledBack. No interceptor can suppress the rollback.
    /// </summary>
    public async Task RolledBackAsync(EventSubject subject)
    {
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (IsSynchronous(nameof(IDbTransactionInterceptor.TransactionRollingBack)))
        {
            Logger.TransactionRollingBack(connection, transaction, id, now);
        }
        else
        {
            await Logger.TransactionRollingBackAsync(connection, transaction, id, now).ConfigureAwait(false);
        }

        if (IsSynchronous(nameof(IDbTransactionInterceptor.TransactionRolledBack)))
        {
            Logger.TransactionRolledBack(connection, transaction, id, now, TimeSpan.Zero);
            return;
        }

        await Logger.TransactionRolledBackAsync(connection, transaction, id, now, TimeSpan.Zero).ConfigureAwait(false);
    }

    /// <summary>Raises TransactionFailed.</summary>
    public Task FailedAsync(EventSubject subject, string action, Exception error, DateTimeOffset began, bool blocks)
    {
        (IRelationalConnection connection, DbTransaction transaction, Guid id) = subject;
        TimeSpan duration = DateTimeOffset.UtcNow - began;
        if (!IsSynchronous(nameof(IDbTransactionInterceptor.TransactionFailed), blocks))
        {
            return Logger.TransactionErrorAsync(connection, transaction, id, action, error, began, duration);
        }

        Logger.TransactionError(connection, transaction, id, action, error, began, duration);
        return Task.CompletedTask;
    }

    private static IEnumerable<IInterceptor> InterceptorsOf(IServiceProvider context) => context
        .GetRequiredService<IDbContextOptions>().FindExtension<CoreOptionsExtension>()?.Interceptors ?? [];

    private static string[] MethodsOf(IInterceptor interceptor) => Methods.GetOrAdd(
        interceptor.GetType(),
        static type => !type.IsAssignableTo(typeof(IDbTransactionInterceptor)) ? []
            : [.. type.GetInterfaceMap(typeof(IDbTransactionInterceptor)).TargetMethods
                .Where(method => method.DeclaringType!.Assembly != typeof(DbTransactionInterceptor).Assembly)
                .Select(method => method.Name.Split('.')[^1])]);

    private bool IsSynchronous(string name, bool blocks = false) =>
        HasInterceptor && _implemented.Contains(name) != _implemented.Contains($"{name}Async")
            ? _implemented.Contains(name)
            : blocks;
}
