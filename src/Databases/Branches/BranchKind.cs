using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>The part of an <see cref="XaBranch"/> that depends on whether its engine can prepare.</summary>
internal abstract class BranchKind(XaBranch branch)
{
    /// <summary>The SQLSTATE "statement completion unknown", after which nothing is retried.</summary>
    public const string CompletionUnknown = "40003";

    protected XaBranch Branch => branch;

    protected XaDatabase Database => branch.Where;

    protected DbConnection Inner => branch.Inner;

    public abstract ValueTask BeginAsync(CancellationToken cancellation);

    /// <summary>Commits the branch as the only one that has changed anything.</summary>
    public abstract ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation);

    /// <summary>Like <see cref="CommitAloneAsync"/>, for a thread that blocks anyway.</summary>
    public virtual AloneEnd CommitAlone() => Blocking.Run(CommitAloneAsync(CancellationToken.None));

    /// <summary>Commits the branch together with the decision about the other branches (ADR 0012).</summary>
    public abstract ValueTask<AloneEnd> DecideAsync(Guid action, CancellationToken cancellation);

    /// <summary>Rolls the branch back. No statement of the application is running.</summary>
    public abstract ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation);

    /// <summary>Reads the decision on another connection. If there is none, it writes an abort marker.</summary>
    protected abstract Task<bool?> SettleAsync(Guid action, OutcomeQuestion question, CancellationToken cancel);

    /// <summary>
    /// Queries the table of decisions for the outcome, after the response to the deciding commit was lost.
    /// </summary>
    protected async ValueTask<AloneEnd> QueryOutcomeAsync(Guid action, Refusal? why, CancellationToken cancellation)
    {
        OutcomeQuestion question = new(branch);
        AloneEnd? end = await question.RepeatAsync(QueryOnceAsync, cancellation).ConfigureAwait(false);
        return end ?? new AloneEnd(null, why);

        async Task<AloneEnd?> QueryOnceAsync(CancellationToken cancel)
        {
            bool? isCommitted = await SettleAsync(action, question, cancel).ConfigureAwait(false);
            return new AloneEnd(isCommitted, why) { IsPresumed = isCommitted == false };
        }
    }

    protected Refusal Of(Refusal why, Exception? cause = null) => branch.Of(why).CausedBy(cause);
}
