using System.Data;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>The isolation level of a branch that has begun. A stronger one is never ignored.</content>
internal sealed partial class XaBranch
{
    private IsolationLevel? _effectiveLevel;

    /// <summary>The request of a service that has last opened the branch. Null at the root.</summary>
    internal TransactionContext.Subordinate? Request { get; set; }

    /// <summary>A database's default counts as at least ReadCommitted, so the usual calls need no statement.</summary>
    internal async ValueTask<bool> HasLevelAsync(
        IsolationLevel asked, IStatementOwner owner, CancellationToken cancellation) =>
        (Level == IsolationLevel.Unspecified ? IsolationLevel.ReadCommitted : Level).Satisfies(asked)
        || Where.Local is { HasOneWriter: true }
        || (await EffectiveLevelAsync(owner, cancellation).ConfigureAwait(false)).Satisfies(asked);

    /// <exception cref="InvalidOperationException">The branch has begun with a weaker level.</exception>
    internal async ValueTask RequireLevelAsync(
        IsolationLevel asked, IStatementOwner owner, CancellationToken cancellation)
    {
        if (!await HasLevelAsync(asked, owner, cancellation).ConfigureAwait(false))
        {
            throw new InvalidOperationException(
                $"The branch at {Database} has begun with the isolation level {_effectiveLevel ?? Level}, and cannot "
                + $"change to {asked}. " + (Context is null
                    ? "Set the level on the outermost RunAsync or TransactionScope, or in a message consumer's "
                        + $"RunOptions. XaOpenOptions set it only at the transaction's first use of {Database}."
                    : $"The transaction's first use of {Database} in this service sets the level, and that may be in "
                        + "an earlier request. Put that use in a RunAsync with this level in its CcrRunOptions."));
        }
    }

    /// <summary>
    /// True if a second branch with a stronger level can take over. Earlier requests must only have read here, at
    /// ReadCommitted. This branch then has no changes, row locks or snapshot that a later request could miss.
    /// </summary>
    internal async ValueTask<bool> CanYieldToAsync(IsolationLevel asked, CancellationToken cancellation) =>
        Request is { IsRunning: false } && TwoPhase is not null
        && !await HasLevelAsync(asked, Connection, cancellation).ConfigureAwait(false)
        && IsolationLevel.ReadCommitted.Satisfies(_effectiveLevel ?? Level)
        && await Connection.Statements.RunAsync(
            this, static (branch, cancel) => branch.Where.Dialect.HasOnlyReadAsync(branch.Inner, cancel).AsTask(),
            Connection, by: null, cancellation).ConfigureAwait(false)
        && Request is { IsRunning: false };

    private async ValueTask<IsolationLevel> EffectiveLevelAsync(
        IStatementOwner owner, CancellationToken cancellation) =>
        TwoPhase is null || Level is not (IsolationLevel.Unspecified or IsolationLevel.ReadUncommitted)
            ? Level
            : _effectiveLevel ??= await Connection.Statements.RunAsync(
                this,
                static (branch, cancel) => branch.Where.Dialect.EffectiveLevelAsync(branch.Inner, branch.Level, cancel),
                owner, by: null, cancellation).ConfigureAwait(false);
}
