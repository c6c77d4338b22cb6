using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>
/// A session that is lent to a library, whose statements Ccr does not see. A guard in the server makes its COMMIT fail,
/// and the transaction's mark shows afterwards whether it has begun another one (docs/internals/adr/0016).
/// </content>
internal sealed partial class XaBranch
{
    private string? _transactionMark;
    private int _guards;

    /// <summary>False if there is no guard yet, or a rollback to a savepoint may have removed it.</summary>
    private bool _isGuarded;
    private bool _isLent;

    /// <inheritdoc/>
    public bool MustBeTakenBack => _isLent || _effects is { MustBeChecked: true }
        || Connection.Statements.Triggers is { HasDeferredTriggers: true };

    private bool CanQuery => DriverTraits.IsExecuting(Inner) != true && !DriverTraits.HasFailed(Inner);

    /// <summary>Called with exclusive use of the session, before a library gets it.</summary>
    internal void Lend()
    {
        ThrowIfEnds(statement: null);
        _isLent = Effects!.HasUnseenSql = true;
        if (!_isGuarded && CanQuery)
        {
            Blocking.Run(TwoPhase!.GuardWritesAsync());
            CompareMark(Blocking.Run(Where.Dialect.AddGuardAsync(Inner, ++_guards)));
            _isGuarded = true;
        }
    }

    /// <inheritdoc/>
    public ValueTask<Refusal?> TakeBackAsync(CancellationToken cancellation) =>
        TakeBackAsync(commits: true, cancellation);

    private async ValueTask<Refusal?> TakeBackAsync(bool commits, CancellationToken cancellation)
    {
        (bool wasLent, _isLent) = (_isLent, false);
        try
        {
            if (await IsReadyToEndAsync().ConfigureAwait(false) && CanQuery && TwoPhase!.CheckForEarlyEnd() is null)
            {
                if (wasLent)
                {
                    CompareMark(await Where.Dialect.RemoveGuardsAsync(Inner, cancellation).ConfigureAwait(false));
                    await Connection.Statements.Settings!.CheckBorrowedAsync(cancellation).ConfigureAwait(false);
                }

                if (commits && Connection.Statements.Triggers is { HasDeferredTriggers: true } triggers)
                {
                    await triggers.PrepareTriggersAsync(cancellation).ConfigureAwait(false);
                }

                if (commits && _effects is { MustBeChecked: true }
                    && await _effects.CheckAsync(cancellation).ConfigureAwait(false) is { } no)
                {
                    return Of(no);
                }
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return _rejection ?? Of(Where.Dialect.Translate(e)).CausedBy(e);
        }

        return TwoPhase!.CheckForEarlyEnd();
    }

    private void CompareMark(string? mark)
    {
        if (mark != (_transactionMark ??= mark))
        {
            TwoPhase!.NoteEarlyEnd();
        }
    }
}
