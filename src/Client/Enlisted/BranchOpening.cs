namespace Ccr.Client;

/// <summary>A request for a transaction's branch in one database. It begins and enlists one if there is none.</summary>
internal abstract class BranchOpening(AtomicAction action, string database)
    : SingleFlight.Flight<IApplicationBranch>(database)
{
    protected AtomicAction Action => action;

    public sealed override IApplicationBranch? Find()
    {
        IApplicationBranch? found = action.Enlisted.Find(Name);
        if (found is null)
        {
            action.State.ThrowUnlessOpen();
        }

        return found;
    }

    public sealed override async ValueTask<IApplicationBranch> GetAsync(CancellationToken cancellation)
    {
        IApplicationBranch branch = await BeginAsync(cancellation).ConfigureAwait(false);
        try
        {
            action.Add(branch);
            return branch;
        }
        catch
        {
            await branch.RollbackAsync(CancellationToken.None).ConfigureAwait(false); // the action was closed meanwhile
            throw;
        }
    }

    protected abstract ValueTask<IApplicationBranch> BeginAsync(CancellationToken cancellation);

    internal sealed class ByCallback(
        AtomicAction action, string database, Func<CancellationToken, ValueTask<IApplicationBranch>> begin)
        : BranchOpening(action, database)
    {
        protected override ValueTask<IApplicationBranch> BeginAsync(CancellationToken cancellation) =>
            begin(cancellation);
    }
}
