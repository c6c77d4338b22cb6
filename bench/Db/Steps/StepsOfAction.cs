using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Client.BranchEnd;

namespace Ccr.Bench.Db;

/// <summary>An atomic action that the log decides, step by step: its branches tell the clock.</summary>
internal sealed class StepsOfAction(CcrClient client, XaDatabase[] databases)
{
    internal async Task RunAsync(StepClock clock, int row)
    {
        await using AtomicAction action = await client.OpenAsync();
        foreach (XaDatabase database in databases)
        {
            XaBranch branch = await XaBranch.BeginAsync(
                database, XaBranch.NameOf(action, action.NewBranch(), database), XaOpenOptions.Default, default);
            action.Add(new TimedBranch(branch, clock, isFirst: database == databases[0]));
            await using DbCommand update = StepsByHand.Update(branch.Connection.CreateCommand(), row);
            await update.ExecuteNonQueryAsync();
        }

        clock.End(Step.Update);
        await action.CommitAsync();
    }

    private sealed class TimedBranch(XaBranch inner, StepClock clock, bool isFirst) : IApplicationBranch
    {
        public string Database => inner.Database;

        public BranchId Branch => inner.Branch;

        public string Note => inner.Note;

        public bool IsReadOnly => inner.IsReadOnly;

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => inner.HasChangedAsync(cancellation);

        public async ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation)
        {
            ApplicationVote vote = await inner.PrepareAsync(cancellation);
            clock.End(Step.Prepare);
            return vote;
        }

        public ValueTask<BranchEnd> CommitAsync(CancellationToken cancellation)
        {
            if (isFirst)
            {
                clock.End(Step.Decision);
            }

            return inner.CommitAsync(cancellation);
        }

        public ValueTask<BranchEnd> RollbackAsync(CancellationToken cancellation) => inner.RollbackAsync(cancellation);

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) =>
            inner.CommitAloneAsync(cancellation);

        public ValueTask AbandonAsync() => inner.AbandonAsync();
    }
}
