using System.Data;
using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <content>The queries of the deciding database (ADR 0012).</content>
internal sealed partial class PreparedQuery
{
    // The proposal's transaction stays open while the other databases are queried. If this process is paused meanwhile,
    // the server's idle timeout ends that transaction, because the manager may be waiting to roll back (SEM-9).
    private const string Proposal = $"""
        WITH proposed AS (
            {DecisionTable.DecideMany} FROM unnest($1) one (action) ON CONFLICT (action) DO NOTHING RETURNING action)
        {ListQuery}
        UNION ALL
        SELECT NULL, set_config('idle_in_transaction_session_timeout', $2, true), action::text, NULL, NULL, NULL,
            NULL
        FROM proposed
        """;

    private DbCommand? _proposal;
    private DbTransaction? _open;

    /// <summary>How long a proposal's transaction may stay idle before the server ends it.</summary>
    internal TimeSpan ProposalMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Inserts a decision for each scope that this database decides, and lists the prepared branches here. The
    /// transaction stays open while the other databases are queried. Call <see cref="Decide"/> or
    /// <see cref="Withdraw"/> afterwards. The driver's exceptions are passed on.
    /// </summary>
    public void Propose(AssistedRound round)
    {
        if (!IsAssumedAlive)
        {
            Ask(round);
        }

        try
        {
            _proposal ??=
                CreateCommand(Proposal, new("", Array.Empty<Guid>()), new("", $"{ProposalMax.TotalMilliseconds:F0}ms"));
        }
        catch (DbException)
        {
            database.Decider.Refused(); // its decision table is checked before the next proposal
            throw;
        }

        Propose([.. round.Votes.Where(vote => vote.IsDecidedHere)]);
    }

    /// <summary>
    /// Commits the decisions of the scopes for which the databases have shown all expected branches. The commit is
    /// never retried, because a lost response leaves the decision unknown. The driver's exceptions are passed on.
    /// </summary>
    public void Decide(AssistedRound round)
    {
        AssistedVote[] ready = [];
        try
        {
            ready = TakeReady(round);
            foreach (AssistedVote vote in round.Votes.Where(vote => vote.IsDecidedHere))
            {
                vote.Decision = ready.Contains(vote) ? AssistedDecision.Unknown : AssistedDecision.Refused;
            }

            Blocking.Run(Sql.CommitAsync(_connection!, "COMMIT", CancellationToken.None, blocks: true));
        }
        catch (DbException e) when (_connection is { } connection && XaDialect.IsAnswer(e, connection))
        {
            database.Decider.Refused();
            Array.ForEach(ready, vote => vote.Decision = AssistedDecision.None);
            Dispose(); // the session's prepared statements may be lost too
            throw;
        }
        catch
        {
            Dispose();
            throw;
        }

        if (ready.Length == 0)
        {
            AwaitStandbys(); // a COMMIT without rows has not waited for them
        }

        // The decisions stay unknown if this fails. A database without a branch has not shown its receivers.
        Blocking.Run((_senders is null ? database.Standbys : null).AwaitIfAnyAsync(_connection!, default));
        AwaitOtherStandbys(round);
        Array.ForEach(ready, vote => vote.Decision = AssistedDecision.Committed);
        RecordTimeline(round);
    }

    /// <summary>Rolls the proposal back without a decision, because another database could not be queried.</summary>
    public void Withdraw()
    {
        try
        {
            TakeResponse().Dispose();
            _open!.Rollback();
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            Dispose();
        }
    }

    private void Propose(AssistedVote[] votes)
    {
        _proposal!.Parameters[0].Value = Array.ConvertAll(votes, vote => vote.Action);
        _open = _connection!.BeginTransaction(IsolationLevel.ReadCommitted);
        _response = DriverSpans.StartOwn(_proposal, 0, static (own, _) => own.ExecuteReaderAsync());
    }

    /// <summary>
    /// Reduces the proposal to the scopes that can commit. A scope cannot if a branch is missing, or if the manager has
    /// written its abort marker first.
    /// </summary>
    private AssistedVote[] TakeReady(AssistedRound round)
    {
        while (true)
        {
            HashSet<string> proposed = [];
            Read(TakeResponse(), round, proposed);
            AssistedVote[] ready =
                [.. round.Votes.Where(vote => vote.MissingBranches == 0 && proposed.Contains(vote.Name))];
            if (ready.Length == proposed.Count)
            {
                return ready;
            }

            _open!.Rollback();
            Propose(ready);
        }
    }
}
