using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.EntityFrameworkCore;
using Ccr.Messaging;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Npgsql;
using static System.Transactions.TransactionScopeOption;

namespace Ccr.Http.Tests;

/// <summary>The ordinary ways in which a program writes one row, nests transactions, or calls a service.</summary>
internal sealed class Ways(CcrRuntime ccr, NpgsqlDataSource driver, string connectionString, Func<int, Task> call)
    : IDisposable
{
    private readonly NpgsqlConnection _openedEarlier = driver.OpenConnection();

    /// <summary>Tasks that the work has not awaited. They continue when <see cref="EndWorkAsync"/> is called.</summary>
    private (TaskCompletionSource Go, Task Task)? _late;

    /// <summary>Lets a task go on after a commit or a rollback. That task may outlive its request.</summary>
    private Func<bool, Task>? _background;

    public OrderedDictionary<string, Func<int, Task>> All => new()
    {
        ["OpenAsync"] = OpenAsync,
        ["CreateConnection"] = CreateAsync,
        ["CreateConnection, BeginTransaction"] = row => InTransactionAsync(ccr.CreateConnection("own"), row),
        ["OpenNpgsql"] = LentAsync,
        ["OpenNpgsql in a scope"] = row => InScopeAsync(Required, () => LentAsync(row)),
        ["the outbox"] = row => ccr.Outbox.SendAsync(new OutboxMessage("out", default) { Id = $"{row}" }).AsTask(),
        ["UseCcr"] = row => SaveAsync(Joined(), row),
        ["UseCcr, EnableRetryOnFailure"] = row => SaveAsync(Joined(retries: true), row),
        ["UseCcr, BeginTransaction"] = SaveInTransactionAsync,
        ["a context without UseCcr"] = row => BesideCcrAsync(() => SaveAsync(Plain(), row)),
        ["the same, only reading"] = _ => BesideCcrAsync(() => ReadAsync(Plain())),
        ["a driver's connection, alone"] = row => WriteAsync(driver.CreateConnection(), row),
        ["a driver's connection"] = row => BesideCcrAsync(() => WriteAsync(driver.CreateConnection(), row)),
        ["two of them, only reading"] = _ => BesideCcrAsync(ReadTwiceAsync),
        ["a driver's, opened earlier"] = row => BesideCcrAsync(() => InsertAsync(_openedEarlier, row)),
        ["a driver's, Enlist=false"] =
            row => WriteAsync(new NpgsqlConnection($"{connectionString};Enlist=false;Pooling=false"), row),
        ["Source"] = row => WriteAsync(ccr.Database("own").Source.CreateConnection(), row),
        ["RunAsync"] = RunAsync,
        ["RunAsync that fails, caught"] = row => Record.ExceptionAsync(() => ccr.RunAsync(async _ =>
        {
            await OpenAsync(row);
            throw new FormatException();
        })).AsTask(),
        ["a scope, OpenAsync"] = row => InScopeAsync(Required, () => OpenAsync(row)),
        ["a scope, UseCcr"] = row => InScopeAsync(Required, () => SaveAsync(Joined(), row)),
        ["a scope, RunAsync"] = row => InScopeAsync(Required, () => RunAsync(row)),
        ["a scope, a context without UseCcr"] = row => InScopeAsync(Required, () => SaveAsync(Plain(), row)),
        ["a scope, a driver's connection"] =
            row => InScopeAsync(Required, () => WriteAsync(driver.CreateConnection(), row)),
        ["a scope, a service"] = row => InScopeAsync(Required, () => CallAsync(row)),
        ["an incomplete scope, a service"] = row => InScopeAsync(Required, () => CallAsync(row), completes: false),
        ["RequiresNew, OpenAsync"] = row => InScopeAsync(RequiresNew, () => OpenAsync(row)),
        ["RequiresNew, UseCcr"] = row => InScopeAsync(RequiresNew, () => SaveAsync(Joined(), row)),
        ["RequiresNew, a service"] = row => InScopeAsync(RequiresNew, () => CallAsync(row)),
        ["Suppress, OpenAsync"] = row => InScopeAsync(Suppress, () => OpenAsync(row)),
        ["Suppress, UseCcr"] = row => InScopeAsync(Suppress, () => SaveAsync(Joined(), row)),
        ["Suppress, a driver's connection"] =
            row => InScopeAsync(Suppress, () => WriteAsync(driver.CreateConnection(), row)),
        ["Suppress, RunAsync"] = row => InScopeAsync(Suppress, () => RunAsync(row)),
        ["Suppress, a scope"] = row => InScopeAsync(Suppress, () => InScopeAsync(Required, () => OpenAsync(row))),
        ["Suppress, a service"] = row => InScopeAsync(Suppress, () => CallAsync(row)),
        ["Suppress, a late task"] = row => InScopeAsync(Suppress, () => StartLate(() => CreateAsync(row))),
        ["EnterNothing, OpenAsync"] = row => InNothingAsync(() => OpenAsync(row)),
        ["EnterNothing, UseCcr"] = row => InNothingAsync(() => SaveAsync(Joined(), row)),
        ["EnterNothing, a driver's connection"] =
            row => InNothingAsync(() => WriteAsync(driver.CreateConnection(), row)),
        ["EnterNothing, RunAsync"] = row => InNothingAsync(() => RunAsync(row)),
        ["EnterNothing, a scope"] = row => InNothingAsync(() => InScopeAsync(Required, () => OpenAsync(row))),
        ["EnterNothing, a service"] = row => InNothingAsync(() => CallAsync(row)),
        ["a service"] = CallAsync,
        ["Task.Run"] = row => Task.Run(() => CreateAsync(row)),
        ["a late task"] = row => StartLate(() => CreateAsync(row)),
        ["a late task with RunAsync"] = row => StartLate(() => RunAsync(row)),
        ["a RunAsync, not awaited"] = row => StartRun(() => InTwoStepsAsync(row)),
        ["the same, in an inner scope"] = row => InScopeOfRunAsync(() => StartRun(() => InTwoStepsAsync(row))),
        ["the same, which fails"] = row => StartRun(async () =>
        {
            await InTwoStepsAsync(row);
            throw new FormatException();
        }),
        ["a late task after the end"] = row => StartAfterEnd(() => CreateAsync(row)),
        ["a late task's RunAsync, after it"] = row => StartAfterEnd(() => RunAsync(row)),
    };

    public void Dispose() => _openedEarlier.Dispose();

    /// <summary>Lets a task that has outlived its work run to its end. Nobody sees its error.</summary>
    public async Task EndWorkAsync()
    {
        if (_late is var (go, task))
        {
            _late = null;
            go.SetResult();
            await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Lets a task that has outlived its transaction run to its end. Nobody sees its error.</summary>
    public async Task EndTransactionAsync(bool commits) =>
        await (Interlocked.Exchange(ref _background, null)?.Invoke(commits) ?? Task.CompletedTask)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public static async Task InScopeAsync(TransactionScopeOption option, Func<Task> work, bool completes = true)
    {
        using TransactionScope scope = new(option, TransactionScopeAsyncFlowOption.Enabled);
        await work();
        if (completes)
        {
            scope.Complete();
        }
    }

    private static async Task InNothingAsync(Func<Task> work)
    {
        using IDisposable nothing = CcrAmbient.EnterNothing();
        await work();
    }

    private static Task<int> InsertAsync(DbConnection connection, int row) =>
        connection.ExecuteAsync("INSERT INTO t VALUES (@row)", new { row });

    private static async Task WriteAsync(DbConnection connection, int row)
    {
        await using (connection)
        {
            await InsertAsync(connection, row);
        }
    }

    private static async Task InTransactionAsync(DbConnection connection, int row)
    {
        await using (connection)
        {
            await connection.OpenAsync();
            await using DbTransaction transaction = await connection.BeginTransactionAsync();
            await InsertAsync(connection, row);
            await transaction.CommitAsync();
        }
    }

    private static async Task SaveAsync(RowContext context, int row)
    {
        await using (context)
        {
            context.Add(new Row(row));
            await context.SaveChangesAsync();
        }
    }

    private static async Task ReadAsync(RowContext context)
    {
        await using (context)
        {
            await context.Set<Row>().CountAsync();
        }
    }

    public Task StartLate(Func<Task> write)
    {
        TaskCompletionSource go = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _late = (go, Task.Run(async () =>
        {
            await go.Task;
            await write();
        }));
        return Task.CompletedTask;
    }

    private Task StartRun(Func<Task> work)
    {
        Task run = ccr.RunAsync(_ => work());
        _background = _ => run;
        return Task.CompletedTask;
    }

    private Task StartAfterEnd(Func<Task> write)
    {
        TaskCompletionSource<bool> commits = new(TaskCreationOptions.RunContinuationsAsynchronously);
        BranchContext? branch = CcrAmbient.Branch;
        Task task = Task.Run(async () =>
        {
            if (!await commits.Task && branch is not null)
            {
                await Until.TrueAsync(
                    () => Task.FromResult(
                        branch.Stopped.IsCancellationRequested && branch.Slot.RequestsOverAsync().IsCompleted),
                    "the service has rolled back");
            }

            await write();
        });
        _background = outcome =>
        {
            commits.SetResult(outcome);
            return task;
        };
        return Task.CompletedTask;
    }

    private Task InScopeOfRunAsync(Func<Task> work) => ccr.RunAsync(
        _ => Transaction.Current is null ? work() : InScopeAsync(Required, work));

    /// <summary>The first step alone leaves the row twice. The pause lets the commit come between the steps.</summary>
    private async Task InTwoStepsAsync(int row)
    {
        await (await ccr.OpenAsync("own"))
            .ExecuteAsync($"INSERT INTO t VALUES ({row}), ({row}); SELECT pg_sleep(0.03)");
        await (await ccr.OpenAsync("own"))
            .ExecuteAsync($"DELETE FROM t WHERE id = {row}; INSERT INTO t VALUES ({row})");
    }

    private async Task OpenAsync(int row) => await InsertAsync(await ccr.OpenAsync("own"), row);

    private Task CreateAsync(int row) => WriteAsync(ccr.CreateConnection("own"), row);

    private async Task LentAsync(int row) => await WriteAsync(ccr.OpenNpgsql("own"), row);

    private Task RunAsync(int row) => ccr.RunAsync(_ => OpenAsync(row));

    /// <summary>The test's process has three runtimes, so a scope must first learn which one it belongs to.</summary>
    private Task CallAsync(int row)
    {
        if (Transaction.Current is not null)
        {
            ccr.AfterCommit(() => { });
        }

        return call(row);
    }

    private async Task BesideCcrAsync(Func<Task> work)
    {
        await OpenAsync(0);
        await work();
    }

    private async Task ReadTwiceAsync()
    {
        await using NpgsqlConnection one = await driver.OpenConnectionAsync();
        await using NpgsqlConnection other = await driver.OpenConnectionAsync();
        await Task.WhenAll(one.ExecuteAsync("SELECT count(*) FROM t"), other.ExecuteAsync("SELECT count(*) FROM t"));
    }

    private async Task SaveInTransactionAsync(int row)
    {
        await using RowContext context = Joined();
        await context.Set<Row>().CountAsync();
        await using var transaction = await context.Database.BeginTransactionAsync();
        context.Add(new Row(row));
        await context.SaveChangesAsync();
        await transaction.CommitAsync();
    }

    private RowContext Joined(bool retries = false) => new(new DbContextOptionsBuilder()
        .UseNpgsql(provider => _ = retries ? provider.EnableRetryOnFailure() : null)
        .UseCcr(ccr.Database("own")).Options);

    private RowContext Plain() => new(new DbContextOptionsBuilder().UseNpgsql(driver).Options);

    private sealed record Row(int Id);

    private sealed class RowContext(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Row>().ToTable("t").Property(row => row.Id).HasColumnName("id").ValueGeneratedNever();
    }
}
