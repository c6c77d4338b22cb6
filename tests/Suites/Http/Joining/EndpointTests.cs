using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Dapper;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Filters;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Ccr.Http.Tests;

/// <summary>What happens around the endpoint of a joined request. The joining table has its ways to write.</summary>
[Trait("Category", "Integration")]
public sealed class EndpointTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private const string Count = "SELECT count(*) FROM t", Insert = "INSERT INTO t VALUES (1)";

    private string Own => $"{ConnectionStringOf(Middle, "Pooling=false")};Enlist=true";

    private Func<Func<Task>, Task>[] Calls => [PostAsync, CallAsync];

    [Fact]
    public async Task A_handled_exception_rolls_back_only_if_its_request_has_written()
    {
        Middleware = async (next, http) =>
        {
            if (await Record.ExceptionAsync(next) is not null)
            {
                http.Response.StatusCode = StatusCodes.Status404NotFound;
            }
        };
        foreach (Func<Func<Task>, Task> call in Calls)
        {
            int row = NewRow();
            await Assert.ThrowsAsync<CcrRolledBackException>(
                () => Caller.RunAsync(_ => FailAsync(call, $"INSERT INTO t VALUES ({row})")));
            await Caller.RunAsync(async _ =>
            {
                await FailAsync(call, "DELETE FROM t WHERE id < 0");
                await call(() => InsertAsync(Ccr, row));
                await FailAsync(call, "SELECT id FROM t");
            });
            Assert.Equal(1, await CountAsync(Middle, row));
        }

        Task FailAsync(Func<Func<Task>, Task> call, string sql) =>
            Assert.ThrowsAnyAsync<Exception>(() => call(async () =>
            {
                await (await Ccr.OpenAsync("own")).ExecuteAsync(sql);
                throw new RpcException(new(StatusCode.NotFound, "No such account."));
            }));
    }

    [Theory]
    [InlineData("half")]
    [InlineData("filtered")]
    public async Task An_exception_that_a_filter_of_MVC_handles_rolls_back_too(string path)
    {
        WebApplication service = await StartAsync(
            [.. SettingsOf("mvc", await NewDatabaseAsync()), "--Ccr:ServeAs=mvc"],
            builder => builder.Services.AddControllers().AddApplicationPart(typeof(HalfDoneController).Assembly),
            app => app.MapControllers());
        WebApplication shop = await StartAsync(
            [.. SettingsOf("till", await NewDatabaseAsync()), $"--Ccr:Services:mvc={service.Urls.First()}"],
            null, null);

        CcrException error = await Assert.ThrowsAnyAsync<CcrException>(() => CcrOf(shop).RunAsync(
            cancel => ClientOf(shop).PostAsync(new Uri($"{service.Urls.First()}/{path}"), null, cancel)));

        Assert.Contains("half done", error.Message);
    }

    [Fact]
    public async Task Reads_in_their_own_transactions_work_and_a_write_there_does_not_commit()
    {
        foreach (Func<Func<Task>, Task> call in Calls)
        {
            await Caller.RunAsync(_ => call(async () =>
            {
                await InsertAsync(Ccr, 2);
                await InOwnTransactionAsync(new NpgsqlConnection(Own), Count);
                await using DbContext retrying = new(new DbContextOptionsBuilder()
                    .UseNpgsql(Own, provider => provider.EnableRetryOnFailure()).Options);
                await retrying.Database.SqlQueryRaw<int>("SELECT id FROM t").ToListAsync();
                await using DbContext plain = new(new DbContextOptionsBuilder().UseNpgsql(Own).Options);
                await using var snapshot = await plain.Database.BeginTransactionAsync();
            }));
            await Assert.ThrowsAnyAsync<Exception>(
                () => Caller.RunAsync(_ => call(() => InOwnTransactionAsync(new NpgsqlConnection(Own), Insert))));
        }

        Assert.Equal((0, 2), (await CountAsync(Middle, 1), await CountAsync(Middle, 2)));
    }

    [Fact]
    public async Task A_response_streams_and_a_later_stray_write_fails_the_vote()
    {
        TaskCompletionSource hasArrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
        WebApplication service = await StartAsync(
            [.. SettingsOf("stream", await NewDatabaseAsync()), "--Ccr:ServeAs=stream"], null,
            app => app.MapGet("/", async (HttpResponse response) =>
            {
                await response.WriteAsync("first");
                await hasArrived.Task;
                await Record.ExceptionAsync(() => InOwnTransactionAsync(new NpgsqlConnection(Own), Insert));
            }));
        WebApplication shop = await StartAsync(
            [.. SettingsOf("till", await NewDatabaseAsync()), $"--Ccr:Services:stream={service.Urls.First()}"],
            null, null);

        CcrException error = await Assert.ThrowsAnyAsync<CcrException>(() => CcrOf(shop).RunAsync(async _ =>
        {
            await using Stream body =
                await ClientOf(shop).GetStreamAsync(new Uri(service.Urls.First()), CancellationToken.None);
            hasArrived.SetResult();
            Assert.Equal("first", await new StreamReader(body).ReadToEndAsync(CancellationToken.None));
        }));

        Assert.Contains("a driver's own connection", error.Message);
        Assert.Equal(0, await CountAsync(Middle, 1));
    }

    [Fact]
    public async Task Middleware_writes_its_own_rows_but_does_not_save_those_of_the_endpoint()
    {
        await using Entries context = new(Own);
        Middleware = async (next, _) =>
        {
            await using DbContext audit = new(new DbContextOptionsBuilder().UseNpgsql(Own).Options);
            await audit.Database.ExecuteSqlRawAsync(Insert);
            await next();
            await context.SaveChangesAsync();
        };

        await Caller.RunAsync(_ => PostAsync(() => InsertAsync(Ccr, 2)));
        Exception? error = await Record.ExceptionAsync(
            () => Caller.RunAsync(_ => PostAsync(() => Task.FromResult(context.Add(new Entry(3))))));

        Assert.NotNull(error);
        Assert.Equal(
            (2, 1, 0), (await CountAsync(Middle, 1), await CountAsync(Middle, 2), await CountAsync(Middle, 3)));
    }

    [Fact]
    public async Task The_callbacks_of_a_response_without_a_body_work_in_the_transaction()
    {
        TaskCompletionSource completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Middleware = (_, http) =>
        {
            http.Response.OnStarting(() => Ways.All["CreateConnection"](1));
            http.Response.OnCompleted(async () =>
            {
                await Record.ExceptionAsync(() => Ways.All["UseCcr"](2));
                completed.SetResult();
            });
            return Task.CompletedTask;
        };

        await Assert.ThrowsAsync<FormatException>(() => Caller.RunAsync(async _ =>
        {
            await PostAsync(() => Task.CompletedTask);
            await completed.Task;
            throw new FormatException();
        }));

        Assert.Equal((0, 0), (await CountAsync(Middle, 1), await CountAsync(Middle, 2)));
    }

    [Fact]
    public async Task The_caller_learns_why_a_context_was_rejected()
    {
        CcrException error = await Assert.ThrowsAnyAsync<CcrException>(() => Caller.RunAsync(
            _ => Record.ExceptionAsync(() => PostAsync(() => Ways.All["a context without UseCcr"](1))).AsTask()));

        Assert.Contains("Register the context with UseCcr", error.Message);
    }

    [Fact]
    public async Task The_task_of_a_handler_that_has_not_written_follows_the_callers_outcome()
    {
        await AskAsync(Shop, """
            CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE serialization_failure; END';
            CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW WHEN (NEW.id = 1)
            EXECUTE FUNCTION fail()
            """);
        TaskCompletionSource hasCommitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<Task> tasks = [];

        await Caller.RunAsync(async _ =>
        {
            await PostAsync(() => Task.Run(() => tasks.Add(WriteLaterAsync())));
            await InsertAsync(Caller, tasks.Count);
        });
        hasCommitted.SetResult();

        await Assert.ThrowsAsync<TransactionAbortedException>(() => tasks[0]);
        await tasks[1];
        Assert.Equal(1, await CountAsync(Middle, 7));

        async Task WriteLaterAsync()
        {
            await hasCommitted.Task;
            await Ways.All["CreateConnection"](7);
        }
    }

    [Fact]
    public async Task A_library_that_enlists_ends_with_the_caller()
    {
        foreach (string place in (string[])["HTTP+Run", "gRPC+Run"])
        {
            Assert.Equal("returned prepare commit", await StepsAsync(place, commits: true, writes: true));
            Assert.Equal("returned prepare commit", await StepsAsync(place, commits: true, writes: false));
            Assert.Equal("returned rollback", await StepsAsync(place, commits: false, writes: true));
        }

        CcrException error = await Assert.ThrowsAsync<CcrRolledBackException>(() => Places["HTTP+Run"](
            () =>
            {
                Transaction.Current!.EnlistVolatile(new Cache { IsFull = true }, EnlistmentOptions.None);
                return InsertAsync(Ccr, 2);
            },
            () => { }));
        Assert.Contains("The cache is full.", error.Message);
        Assert.Equal((2, 0), (await CountAsync(Middle, 1), await CountAsync(Middle, 2)));

        async Task<string> StepsAsync(string place, bool commits, bool writes)
        {
            Cache cache = new();
            await Record.ExceptionAsync(() => Places[place](
                async () =>
                {
                    Transaction.Current!.EnlistVolatile(cache, EnlistmentOptions.None);
                    await using NpgsqlConnection reader = new(Own);
                    await reader.ExecuteAsync(Count);
                    await (writes ? InsertAsync(Ccr, 1) : Task.CompletedTask);
                },
                () =>
                {
                    cache.Steps.Enqueue("returned");
                    _ = commits ? 0 : throw new FormatException();
                }));
            await cache.Ended.Task;
            return string.Join(' ', cache.Steps);
        }
    }

    private static async Task InOwnTransactionAsync(DbConnection connection, string sql)
    {
        await using (connection)
        {
            await connection.OpenAsync();
            await using DbTransaction own = await connection.BeginTransactionAsync();
            await connection.ExecuteAsync(sql, transaction: own);
            await own.CommitAsync();
        }
    }

    private sealed record Entry(int Id);

    private sealed class Entries(string connectionString)
        : DbContext(new DbContextOptionsBuilder().UseNpgsql(connectionString).Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Entry>().ToTable("t").Property(one => one.Id).HasColumnName("id").ValueGeneratedNever();
    }

    private sealed class Cache : IEnlistmentNotification
    {
        public ConcurrentQueue<string> Steps { get; } = [];

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsFull { get; init; }

        public void Prepare(PreparingEnlistment preparingEnlistment)
        {
            Steps.Enqueue("prepare");
            (IsFull ? () => preparingEnlistment.ForceRollback(new IOException("The cache is full."))
                : (Action)preparingEnlistment.Prepared)();
        }

        public void Commit(Enlistment enlistment) => End("commit", enlistment);

        public void Rollback(Enlistment enlistment) => End("rollback", enlistment);

        public void InDoubt(Enlistment enlistment) => End("in doubt", enlistment);

        private void End(string step, Enlistment enlistment)
        {
            Steps.Enqueue(step);
            enlistment.Done();
            Ended.SetResult();
        }
    }
}

/// <summary>Its action writes and throws. It responds with 409 instead.</summary>
public sealed class HalfDoneController(CcrRuntime ccr) : Controller
{
    [HttpPost("/half")]
    public async Task PostAsync()
    {
        await (await ccr.OpenAsync("own")).ExecuteAsync("INSERT INTO t VALUES (1)");
        throw new FormatException("The work is half done.");
    }

    public override void OnActionExecuted(ActionExecutedContext context) =>
        (context.Result, context.ExceptionHandled) = (Conflict(), true);
}

/// <summary>Its action writes, and its action filter then throws. Its exception filter responds with 409.</summary>
public sealed class FilteredController(CcrRuntime ccr) : Controller
{
    [HttpPost("/filtered")]
    [Conflict]
    public async Task PostAsync() => await (await ccr.OpenAsync("own")).ExecuteAsync("INSERT INTO t VALUES (1)");

    public override void OnActionExecuted(ActionExecutedContext context) =>
        throw new FormatException("The work is half done.");

    private sealed class ConflictAttribute : ExceptionFilterAttribute
    {
        public override void OnException(ExceptionContext context) =>
            (context.Result, context.ExceptionHandled) = (new ConflictResult(), true);
    }
}
