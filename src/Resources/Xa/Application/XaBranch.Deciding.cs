using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>The branch whose COMMIT is the decision about others (ADR 0012).</content>
public sealed partial class XaBranch : IRegisteredBranch
{
    internal XaDatabase Where => _database;

    internal XaName Name => _promised;

    /// <summary>A standalone branch has a decider only after its database was listed there.</summary>
    bool IRegisteredBranch.IsRecovered =>
        Action is { } action && (action.AtManager.Standalone is not null || _database.IsRecoveredFor(action));

    private IDecisionStore Store => _database.Decider.Store;

    /// <inheritdoc/>
    public bool DecidesFor(IApplicationBranch other) => other is XaBranch { _promised.DecidedBy: not 0 } its
        && its._promised.DecidedBy == _database.Decider.InNames(LocalDecider?.Number ?? _database.Decider.KnownId)
        && _database.TwoPhase?.MayLoseOnePhase(_inner) != true;

    /// <inheritdoc/>
    public async ValueTask<AloneEnd> DecideAsync(CancellationToken cancellation)
    {
        if (await RunFinalStatementAsync(cancellation).ConfigureAwait(false) is { } failed)
        {
            return new AloneEnd(false, failed);
        }

        if (Local is not null)
        {
            return await CommitLocalAsync(DecisionTable.KeyOf(_promised)).ConfigureAwait(false);
        }

        if (!await IsReadyToEndAsync().ConfigureAwait(false))
        {
            return await LostAsync().ConfigureAwait(false);
        }

        Guid action = DecisionTable.KeyOf(_promised);
        OnePhaseResult result =
            await Store.DecideAsync(_inner, _name, action, _use, cancellation).ConfigureAwait(false);
        _database.SawLossOf(result.Exception);
        if (result.IsDeclined)
        {
            return new AloneEnd(false, Of(AfterRefusal(result))) { IsDeclined = true };
        }

        await ReleaseAsync(isClean: result.Outcome != OnePhaseOutcome.Unknown).ConfigureAwait(false);
        switch (result.Outcome)
        {
            case OnePhaseOutcome.Committed:
                return AloneEnd.Done;
            case OnePhaseOutcome.RolledBack when result.IsDuplicate:
                return new AloneEnd(false, Of(
                    await TakenNames.OfDecisionAsync(Action, _database, action).ConfigureAwait(false)
                    ?? result.Refusal));
            case OnePhaseOutcome.RolledBack:
                return new AloneEnd(false, Of(AfterRefusal(result)));
            default:
                bool? found = await AskAsync(action).ConfigureAwait(false);
                return new AloneEnd(found, Of(result.Refusal)) { IsPresumed = found == false };
        }
    }

    /// <summary>Only before it is prepared, and only if <see cref="XaDialect.NamesAtPrepare"/>.</summary>
    internal void Rename(XaName name) => (_name, _promised) = (NativeNameOf(_database, ref name), name);

    /// <summary>Where the table is the cause, the next action does without it, and so is worth trying.</summary>
    private Refusal AfterRefusal(OnePhaseResult result)
    {
        TableFault fault = Store.FaultOf(result.Exception);
        if (fault == TableFault.None)
        {
            return result.Refusal;
        }

        _database.Decider.Refused();
        if (_database.IsOnePhase && fault == TableFault.Denied)
        {
            return result.Refusal;
        }

        if (_database.SharesDecisions && fault == TableFault.Denied)
        {
            // SET ROLE, for example, or SET TRANSACTION READ ONLY.
            _database.Decider.GiveUp($"A transaction could not write its decision: {result.Exception!.Message}");
        }

        return _database.SharesDecisions ? new Refusal(RefusalCode.RetryLater, result.Refusal.Text) : result.Refusal;
    }

    /// <summary>
    /// The answer was lost: what stands in the table counts, and what does not stand there never will. Null: the
    /// database cannot be reached.
    /// </summary>
    private async ValueTask<bool?> AskAsync(Guid action)
    {
        for (int tries = 0; tries < SettleTries; tries++)
        {
            try
            {
                if (_database.Outcomes is { } table)
                {
                    return await table.SettleAsync(action, LocalDecider!.Number, default).ConfigureAwait(false);
                }

                if (Action?.AtManager.Standalone is { } standalone)
                {
                    return await standalone.SettleAsync(Database, action).ConfigureAwait(false);
                }

                DbConnection other = await _database.Source.OpenConnectionAsync().ConfigureAwait(false);
                await using (other.ConfigureAwait(false))
                {
                    return await Store.SettleAsync(other, action, CancellationToken.None).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
            {
                await Task.Delay(SettlePause, _database.Time, CancellationToken.None).ConfigureAwait(false);
            }
        }

        return null;
    }

    /// <summary>Where a name has no room for who decides, the manager does.</summary>
    private static string NativeNameOf(XaDatabase database, ref XaName name)
    {
        try
        {
            return database.TwoPhase?.NativeName(name) ?? "";
        }
        catch (XaNameException) when (name.DecidedBy != 0)
        {
            name = name with { DecidedBy = 0, DeciderOrigin = null };
            return database.Dialect.NativeName(name);
        }
    }
}
