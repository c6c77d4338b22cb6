using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>Finds the outcome of a branch whose end was not answered.</content>
internal sealed partial class TwoPhaseBranch
{
    private async ValueTask<AloneEnd> EndAloneAsync(OnePhaseResult result, long sent, CancellationToken cancellation)
    {
        Branch.ServerIds = result.Note;
        Database.SawLossOf(result.Exception);
        await Branch.ReleaseAsync(isClean: result.Outcome != OnePhaseOutcome.Unknown).ConfigureAwait(false);
        return result.Outcome switch
        {
            OnePhaseOutcome.Committed => AloneEnd.Done,
            OnePhaseOutcome.RolledBack => new AloneEnd(false, Of(result.Refusal, result.Exception)),
            _ => new AloneEnd(await LostCommitAsync(sent, result.Life, cancellation).ConfigureAwait(false) switch
            {
                TransactionFate.Committed => true,
                TransactionFate.RolledBack => false,
                _ => null,
            }, Of(result.Refusal, result.Exception)),
        };
    }

    /// <summary>
    /// The prepared branch's fate by the connection that it was worked in. Behind a pooler that may lead elsewhere now.
    /// </summary>
    private async ValueTask<TransactionFate> FateAsync(CancellationToken cancellation)
    {
        if (Branch.ServerIds.Xid == 0)
        {
            return TransactionFate.Unknown;
        }

        try
        {
            return (await Dialect.FatesAsync(Inner, [Branch.ServerIds], cancellation).ConfigureAwait(false))[0];
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return TransactionFate.Unknown;
        }
    }

    /// <summary>Somebody else has committed the branch. The decision is needed until the standbys have that.</summary>
    private async ValueTask<Client.BranchEnd> CommittedByOtherAsync(CancellationToken cancellation)
    {
        try
        {
            await Dialect.AwaitStandbysAsync(Inner, cancellation).ConfigureAwait(false);
            return Client.BranchEnd.Committed;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return Client.BranchEnd.HandedOver;
        }
    }

    /// <summary>
    /// A lost answer to COMMIT is settled by another connection, while the database can be reached (SEM-5).
    /// </summary>
    private async ValueTask<TransactionFate> LostCommitAsync(
        long sent, long life, CancellationToken cancellation)
    {
        for (int tries = 0; Branch.ServerIds.Xid != 0 && tries < SettleTries; tries++)
        {
            try
            {
                DbConnection other = await Database.Source.OpenConnectionAsync(cancellation).ConfigureAwait(false);
                await using (other.ConfigureAwait(false))
                {
                    TransactionFate fate =
                        await Dialect.SettleAsync(other, Branch.ServerIds.Xid, cancellation).ConfigureAwait(false);
                    if (fate == TransactionFate.Committed)
                    {
                        await Dialect.AwaitStandbysAsync(other, cancellation).ConfigureAwait(false);
                    }

                    if (fate != TransactionFate.InProgress)
                    {
                        return await CertainAsync(other, fate, sent, life, cancellation).ConfigureAwait(false);
                    }
                }

                await Task.Delay(SettlePause, Database.Time, cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e))
            {
                await Task.Delay(SettlePause, Database.Time, CancellationToken.None).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return TransactionFate.Unknown;
            }
        }

        return TransactionFate.Unknown;
    }

    /// <summary>
    /// A number that never reached the disk is given again after a crash, or by a copy that had not heard of it when it
    /// took the server's place: then it is somebody else who committed. One that was not given again yet is that of a
    /// transaction which the crash has lost.
    /// </summary>
    private async ValueTask<TransactionFate> CertainAsync(
        DbConnection other, TransactionFate fate, long sent, long life, CancellationToken cancellation)
    {
        TimeSpan since = Database.Time.GetElapsedTime(sent);
        return fate switch
        {
            TransactionFate.Committed => await Dialect.IsSameLifeAsync(other, life, since, cancellation)
                .ConfigureAwait(false) ? fate : TransactionFate.Unknown,
            TransactionFate.NeverGiven => await Dialect.HasCrashedAsync(other, since, cancellation)
                .ConfigureAwait(false) ? TransactionFate.RolledBack : fate,
            _ => fate,
        };
    }
}
