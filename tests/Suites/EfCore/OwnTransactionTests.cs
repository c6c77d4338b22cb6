using System.Diagnostics;
using Ccr.EfCore.Tests.Generated;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EfCore.Tests;

/// <summary>The implicit transaction of a context in RunAsync, beside other contexts, pools and flows.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Long")]
public sealed class OwnTransactionTests(Server server) : IAsyncLifetime
{
    private const string Conflict = "DO 'BEGIN RAISE serialization_failure; END'";

    private readonly Shop _shop = new(server, usesCcr: true);

    public async ValueTask InitializeAsync()
    {
        await _shop.StartAsync();
        await _shop.RunAsync(Library.Reset("serial"));
    }

    public ValueTask DisposeAsync() => _shop.DisposeAsync();

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_context_that_is_disposed_of_in_the_work_gets_Committing_then(bool isPooled, bool blocks)
    {
        EventRecorder recorder = new();
        PooledDbContextFactory<Library> pool = new(Options(recorder));

        await _shop.Ccr.RunAsync(async _ =>
        {
            Library library = isPooled ? pool.CreateDbContext() : new(Options(recorder));
            await AddAsync(library, "own");
            await (blocks ? Task.Run(library.Dispose, CancellationToken.None) : library.DisposeAsync().AsTask());
            Assert.Equal("Committing", recorder.Events[^1]);

            // The next user of the pooled context is another request.
            await WithoutFlowAsync(
                async () => Assert.Null((await pool.CreateDbContextAsync()).Database.CurrentTransaction));
        });

        Assert.Equal(isPooled ? "Committed without a context" : "Committed", recorder.Events[^1]);
        Assert.Equal("1 entities,started", await AskAsync("text", "notes"));
    }

    [Fact]
    public async Task An_interceptor_gets_the_form_of_an_event_that_it_implements_and_can_stop_the_commit()
    {
        await using Library library = new(Options(new Vetoing()));

        TransactionAbortedException error = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => _shop.Ccr.RunAsync(_ => AddAsync(library, "own")));

        Assert.Contains("suppressed the commit", error.Message);
        Assert.Equal("", await AskAsync("title", "books"));
    }

    [Fact]
    public async Task A_rollback_of_the_current_transaction_fails_the_work_and_an_open_nested_one_is_undone()
    {
        await using Library library = new(Options());

        await Assert.ThrowsAsync<TransactionAbortedException>(() => _shop.Ccr.RunAsync(async cancel =>
        {
            await AddAsync(library, "lost");
            await library.Database.RollbackTransactionAsync(cancel);
        }));
        await _shop.Ccr.RunAsync(async cancel =>
        {
            await AddAsync(library, "kept");
            await library.Database.CommitTransactionAsync(cancel);
            await library.Database.BeginTransactionAsync(cancel);
            await AddAsync(library, "never committed");
        });

        Assert.Equal("kept", await AskAsync("title", "books"));
    }

    [Fact]
    public async Task A_failed_save_undoes_nothing_of_the_contexts_that_work_beside_it()
    {
        await _shop.Ccr.RunAsync(_ => Task.WhenAll(Enumerable.Range(0, 6).Select(task => Task.Run(async () =>
        {
            await using Library library = new(Options());
            for (int i = 0; i < 5; i++)
            {
                library.AddRange(new Book { Title = "undone" }, new Author { Name = "first" });
                await Assert.ThrowsAsync<DbUpdateException>(() => library.SaveChangesAsync());
                library.ChangeTracker.Clear();
                await AddAsync(library, "kept");
            }
        }))));

        Assert.Equal(string.Join(',', Enumerable.Repeat("kept", 30)), await AskAsync("title", "books"));
    }

    [Fact]
    public async Task Neither_a_savepoint_nor_the_own_save_makes_a_connection_wait()
    {
        await using Library other = new(Options());
        await using Library library = new(Options(new BeforeCommand(() => AddAsync(other, "audit"))));

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await library.Database.CurrentTransaction!.CreateSavepointAsync("early", cancel);
            await AddAsync(other, "beside");
            await AddAsync(library, "own");
        });
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => _shop.Ccr.RunAsync(async cancel =>
        {
            await library.Database.CurrentTransaction!.CreateSavepointAsync("early", cancel);
            await AddAsync(other, "would be undone");
            await library.Database.CurrentTransaction.RollbackToSavepointAsync("early", cancel);
        }));

        Assert.Contains("cannot be rolled back alone", error.Message);
        Assert.Equal("audit,beside,own", await AskAsync("title", "books"));
    }

    [Fact]
    public async Task A_save_sends_its_savepoint_with_its_statements()
    {
        await using Library library = new(Options());
        using Activity request = new Activity("request").Start();
        int commands = 0;
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Npgsql",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = span => commands += span.RootId == request.RootId ? 1 : 0,
        };

        await _shop.Ccr.RunAsync(async _ =>
        {
            await AddAsync(library, "first");
            ActivitySource.AddActivityListener(listener);
            await AddAsync(library, "second");
            Assert.Equal(1, commands);
        });
    }

    [Fact]
    public async Task Code_without_the_flow_uses_the_contexts_transaction_and_is_retried_with_it()
    {
        await using Library library = new(Options());
        int attempts = 0;

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await library.Database.ExecuteSqlRawAsync("INSERT INTO books (authorid, title) VALUES (1, 'own')", cancel);
            await WithoutFlowAsync(
                async () => await AddAsync(library, $"after {(await library.Books.SingleAsync()).Title}"));
            await library.Database.ExecuteSqlRawAsync(++attempts == 1 ? Conflict : "SELECT 1", cancel);
        });
        await AddAsync(library, "later");

        Assert.Equal(("after own,later,own", 3), (await AskAsync("title", "books"), library.Books.Local.Count));
    }

    [Fact]
    public async Task An_applications_own_strategy_leaves_its_retries_to_RunAsync()
    {
        await using Library library = new(new DbContextOptionsBuilder<Library>(Options())
            .UseNpgsql(npgsql => npgsql.ExecutionStrategy(dependencies => new OnFormatErrors(dependencies))).Options);
        int attempts = 0;

        await _shop.Ccr.RunAsync(async _ =>
        {
            await AddAsync(library, $"attempt {++attempts}");
            await library.Database.CreateExecutionStrategy().ExecuteAsync(
                () => attempts == 1 ? throw new FormatException() : Task.CompletedTask);
        });

        Assert.IsType<OnFormatErrors>(library.Database.CreateExecutionStrategy());
        Assert.Equal("attempt 2", await AskAsync("title", "books"));
    }

    [Fact]
    public async Task A_retry_keeps_an_older_entity_and_a_context_that_has_saved_nothing()
    {
        await using Library library = new(Options()), idle = new(Options());
        Author validated = await library.Authors.SingleAsync(one => one.Id == 1);
        int attempts = 0;

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await idle.SaveChangesAsync(cancel);
            await AddAsync(library, $"attempt {++attempts}");
            await library.Database.ExecuteSqlRawAsync(attempts == 1 ? Conflict : "SELECT 1", cancel);
            validated.Version++;
            await library.SaveChangesAsync(cancel);
        });

        Assert.Equal("1/first/1[attempt 2]", $"{validated}");
        Assert.Equal("attempt 2", await AskAsync("title", "books"));
        Assert.Equal("0,0,1", await AskAsync("version::text", "authors"));
    }

    [Fact]
    public async Task A_retry_is_rejected_if_a_link_of_an_older_entity_may_be_from_before_the_work()
    {
        await using Library library = new(Options());
        (await library.Authors.SingleAsync(one => one.Id == 1)).Books.Add(new Book { Title = "from before" });

        InvalidOperationException error = await Assert.ThrowsAnyAsync<InvalidOperationException>(
            () => _shop.Ccr.RunAsync(async cancel =>
            {
                await library.SaveChangesAsync(cancel);
                await library.Database.ExecuteSqlRawAsync(Conflict, cancel);
            }));

        Assert.Contains("an entity from before the work has a change", error.Message);
    }

    [Fact]
    public async Task A_retry_is_rejected_if_the_failed_attempt_may_have_added_to_an_older_entity()
    {
        await using Library library = new(Options());
        Author older = await library.Authors.SingleAsync(one => one.Id == 1);

        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => _shop.Ccr.RunAsync(async cancel =>
        {
            older.Books.Add(new Book { Title = "once" });
            await library.Database.ExecuteSqlRawAsync(older.Books.Count == 1 ? Conflict : "SELECT 1", cancel);
            await library.SaveChangesAsync(cancel);
        }));

        Assert.Equal("", await AskAsync("title", "books"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_start_that_a_savepoint_has_undone_is_repeated(bool staysOpen)
    {
        EventRecorder recorder = new();
        await using Library library = new(Options(recorder));

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<FormatException>(() => _shop.Ccr.RunInSavepointAsync(
                async _ =>
                {
                    await (staysOpen ? library.Database.OpenConnectionAsync(cancel) : library.Books.CountAsync(cancel));
                    throw new FormatException();
                },
                cancel));
            await library.Books.CountAsync(cancel);
        });

        Assert.Equal(["Started", "RolledBack", "Started", "Committing", "Committed"], recorder.Events);
        Assert.Equal("0 entities,started", await AskAsync("text", "notes"));
    }

    [Fact]
    public async Task A_context_gets_Committing_if_it_has_only_tracked_and_not_if_it_has_rolled_everything_back()
    {
        EventRecorder ofTracking = new(), ofAbandoned = new();
        await using Library tracking = new(Options(ofTracking));

        await _shop.Ccr.RunAsync(async cancel =>
        {
            tracking.Attach(new Book { Id = 1 });
            await using Library abandoned = new(Options(ofAbandoned));
            await using IDbContextTransaction own = await abandoned.Database.BeginTransactionAsync(cancel);
            abandoned.Add(new Book());
        });

        Assert.Equal(["Started", "Committing", "Committed"], ofTracking.Events);
        Assert.Equal(["Started", "SavepointAsync", "RolledBack"], ofAbandoned.Events);
    }

    [Fact]
    public async Task A_context_can_use_the_transaction_of_another()
    {
        await using Library first = new(Options()), second = new(Options());

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await second.Database.UseTransactionAsync(first.Database.CurrentTransaction!.GetDbTransaction(), cancel);
            await AddAsync(second, "shared");
        });

        Assert.Equal("shared", await AskAsync("title", "books"));
    }

    [Fact]
    public async Task A_lazy_load_that_was_undone_is_repeated()
    {
        await _shop.RunAsync("""
            CREATE TABLE "Shelf" AS SELECT 1 AS "Id", NULL::int AS "ShelfId" UNION SELECT 2, 1 UNION SELECT 3, 1
            """);
        await using Shelves shelves =
            new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(_shop.Ccr.Database("orders")).Options);
        Shelf older = await shelves.Set<Shelf>().SingleAsync(one => one.Id == 1);
        List<int> counts = [];

        await _shop.Ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<FormatException>(() => _shop.Ccr.RunInSavepointAsync(
                _ => throw new FormatException($"{older.Parts.Count}"), cancel));
            counts.Add(older.Parts.Count);
            await shelves.Database.ExecuteSqlRawAsync(counts.Count == 1 ? Conflict : "SELECT 1", cancel);
        });

        Assert.Equal([2, 2], counts);
    }

    private static Task<int> AddAsync(Library library, string title)
    {
        library.Add(new Book { AuthorId = 1, Title = title });
        return library.SaveChangesAsync();
    }

    /// <summary>Starts code as HybridCache starts its factory.</summary>
    private static Task WithoutFlowAsync(Func<Task> code)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(code);
        }
    }

    private DbContextOptions<Library> Options(params IInterceptor[] interceptors) =>
        new DbContextOptionsBuilder<Library>().UseNpgsql(npgsql => npgsql.EnableRetryOnFailure())
            .UseCcr(_shop.Ccr.Database("orders")).AddInterceptors(interceptors).Options;

    private Task<string> AskAsync(string column, string table) => server.Cluster.ScalarAsync(
        $"SELECT coalesce(string_agg({column}, ',' ORDER BY {column}), '') FROM {table}", _shop.NameOf("orders"));

    private sealed class Shelf(ILazyLoader lazyLoader)
    {
        private List<Shelf>? _parts = [];

        public int Id { get; set; }

        public List<Shelf> Parts => lazyLoader.Load(this, ref _parts)!;
    }

    private sealed class Shelves(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Shelf>();
    }

    private sealed class Vetoing : DbTransactionInterceptor
    {
        public override InterceptionResult TransactionCommitting(
            DbTransaction transaction, TransactionEventData eventData, InterceptionResult result) =>
            InterceptionResult.Suppress();
    }

    private sealed class BeforeCommand(Func<Task> code) : DbCommandInterceptor
    {
        public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken = default)
        {
            await code();
            return result;
        }
    }

    private sealed class OnFormatErrors(ExecutionStrategyDependencies dependencies)
        : ExecutionStrategy(dependencies, maxRetryCount: 3, TimeSpan.Zero)
    {
        protected override bool ShouldRetryOn(Exception exception) => exception is FormatException;
    }
}
