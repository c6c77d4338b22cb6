using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// A transaction begun on a <see cref="JoiningConnection"/>: the driver's, or a part of a branch. Libraries insist that
/// it names the connection on which they began it.
/// </summary>
internal sealed class JoiningTransaction(DbConnection connection, DbTransaction inner, LastingSettings? settings)
    : DbTransaction
{
    private readonly int? _settingsAtStart = settings?.Position;
    private bool _isOver;
    private bool _isDisposed;

    /// <summary>The transaction that it stands for; null when that is over.</summary>
    public DbTransaction? Pending => _isOver ? null : inner;

    /// <inheritdoc/>
    public override IsolationLevel IsolationLevel => inner.IsolationLevel;

    /// <inheritdoc/>
    public override bool SupportsSavepoints => inner.SupportsSavepoints;

    /// <inheritdoc/>
    protected override DbConnection? DbConnection => _isOver ? null : connection;

    /// <inheritdoc/>
    public override void Commit() => Over().Commit();

    /// <inheritdoc/>
    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        Over().CommitAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Rollback() => Undoing(Over()).Rollback();

    /// <inheritdoc/>
    public override Task RollbackAsync(CancellationToken cancellationToken = default) =>
        Undoing(Over()).RollbackAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Save(string savepointName) => inner.Save(savepointName);

    /// <inheritdoc/>
    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        inner.SaveAsync(savepointName, cancellationToken);

    /// <inheritdoc/>
    public override void Rollback(string savepointName) => Undoing(inner).Rollback(savepointName);

    /// <inheritdoc/>
    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        Undoing(inner).RollbackAsync(savepointName, cancellationToken);

    /// <inheritdoc/>
    public override void Release(string savepointName) => inner.Release(savepointName);

    /// <inheritdoc/>
    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        inner.ReleaseAsync(savepointName, cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        if (TakeForDisposal() is { } own)
        {
            await own.DisposeAsync().ConfigureAwait(false);
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            TakeForDisposal()?.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>Once only: Npgsql uses one object for all transactions of a session.</summary>
    private DbTransaction? TakeForDisposal() =>
        Interlocked.Exchange(ref _isDisposed, true) ? null : _isOver ? inner : Undoing(Over());

    private DbTransaction Undoing(DbTransaction transaction)
    {
        settings?.RolledBack(_settingsAtStart);
        return transaction;
    }

    private DbTransaction Over()
    {
        _isOver = true;
        return inner;
    }
}
