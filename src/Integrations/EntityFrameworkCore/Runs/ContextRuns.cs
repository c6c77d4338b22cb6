using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Databases.Branches.Application;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// Makes RunAsync look like the context's own transaction (docs/internals/adr/0018). The context's connection service
/// asks this class for its CurrentTransaction, and for the scope that it sees.
/// </summary>
internal sealed class ContextRuns(IServiceProvider context) : IConnectionContext, IResettableService, IDisposable
{
    private ImplicitTransaction? _latest;

    /// <summary>
    /// Null if Ccr could not derive from the provider's class. RunAsync is then a scope to the context.
    /// </summary>
    public IRelationalConnection Connection { get; set; } = null!;

    /// <summary>Stands for <see cref="Connection"/> in an event that must not give access to the context.</summary>
    public IRelationalConnection WithoutContext => ConnectionWithoutContext.For(Connection);

    public TransactionEvents Events => field ??= new(context);

    /// <summary>
    /// True while Migrate begins. It suppresses every scope, but looks for a transaction before that.
    /// </summary>
    public bool IsMigrating { get; set; }

    /// <summary>True if the disposal of the context has to raise TransactionCommitting.</summary>
    public bool IsInWork => _latest?.Open is not null;

    public bool HasTransaction => Implicit is not null;

    public RunMembers? LostRun => Held?.Run;

    public IDbContextTransaction? CurrentTransaction => Implicit is { } own && !IsMigrating
        ? own.Nested as IDbContextTransaction ?? own
        : null;

    /// <summary>True also before EF Core has created the connection.</summary>
    private bool IsManaged => Connection is not null
        && (EfCoreNames.CreatedConnection.ValueOf(Connection) is not DbConnection created
            || RunTransaction.IsManaged(created));

    /// <summary>
    /// The transaction of a context that has worked in RunAsync, for code without the work's flow. A context keeps its
    /// own transaction in the same way.
    /// </summary>
    private ImplicitTransaction? Held =>
        _latest?.Open is { HasWorked: true } open && RunMembers.IsWithoutFlow ? In(open.Run) : null;

    public ContextTracker Tracker => field ??= context.GetRequiredService<ContextTracker>();

    private ImplicitTransaction? Implicit => RunMembers.Current is { } run && IsManaged ? In(run) : Held;

    /// <summary>
    /// Hides the scope of RunAsync. EF Core sets no savepoints in a scope, and rejects BeginTransaction.
    /// </summary>
    public Transaction? Filter(Transaction? ambient) =>
        ambient is not null && RunMembers.At(TransactionContext.Locate()) is not null && IsManaged ? null : ambient;

    /// <summary>Returns null if EF Core has to begin the transaction, or to reject a second one.</summary>
    public Task<IDbContextTransaction>? TryBeginAsync(IsolationLevel level, bool blocks, CancellationToken cancel) =>
        RunTransaction.IsManaged(Connection.DbConnection) && Connection.CurrentTransaction is ImplicitTransaction own
            ? NestedTransaction.BeginAsync(this, own, level, blocks, cancel)
            : null;

    public Task OpenAsync(bool blocks, CancellationToken cancellation) =>
        blocks ? Task.FromResult(Connection.Open()) : Connection.OpenAsync(cancellation);

    public Task CloseAsync(bool blocks) => blocks ? Task.FromResult(Connection.Close()) : Connection.CloseAsync();

    public Task UsesAsync(bool blocks, CancellationToken cancellation)
    {
        Tracker.OnUse();
        return Implicit?.UseAsync(blocks, cancellation) ?? Task.CompletedTask;
    }

    /// <summary>Called when the context first tracks an entity in a transaction.</summary>
    public void Tracks() => Implicit?.HasTracked = true;

    /// <summary>
    /// Returns null if EF Core has to use the transaction. Another context's implicit one needs no sharing.
    /// </summary>
    public IDbContextTransaction? TryUse(DbTransaction? transaction) =>
        transaction is RunTransaction { Connection: not null } ? CurrentTransaction : null;

    /// <summary>Ends the context's part in each RunAsync whose work still runs.</summary>
    public async Task DisposingAsync()
    {
        for (ImplicitTransaction? own = _latest?.Open; own is not null; own = own.Outer)
        {
            await own.DisposingAsync().ConfigureAwait(false);
        }

        for (ImplicitTransaction? own = _latest; own is not null; own = own.Outer)
        {
            own.Disposed();
        }

        _latest = null;
    }

    public void ResetState() => Blocking.Run(ResetStateAsync());

    /// <summary>A context from a pooled factory already counts as disposed of when it returns to its pool.</summary>
    public async Task ResetStateAsync(CancellationToken cancellationToken = default)
    {
        object? wasDisposed = IsInWork ? EfCoreNames.IsDisposed.ValueOf(Connection.Context) : null;
        if (wasDisposed is true)
        {
            EfCoreNames.IsDisposed.SetValue(Connection.Context, false);
        }

        await DisposingAsync().ConfigureAwait(false); // EF Core marks the context as disposed of after this
    }

    /// <summary>
    /// Too late for an interceptor that uses the context. <see cref="DisposalListener"/> comes earlier.
    /// </summary>
    public void Dispose() => Blocking.Run(DisposingAsync());

    private ImplicitTransaction In(RunMembers run)
    {
        ImplicitTransaction? own = _latest?.Open;
        while (own is not null && own.Run != run)
        {
            own = own.Outer;
        }

        if (own is null or { WasUndone: true })
        {
            _latest = own = new ImplicitTransaction(this, run, _latest?.Open) { Replaced = own };
            run.Add(own);
        }

        return own;
    }
}
