using System.Data;
using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <content>The database that decides (ADR 0012).</content>
internal sealed partial class PreparedQuery
{
    // Its transaction stays open while the other databases are asked. Where this process is stopped meanwhile, the
    // server ends it: the manager may be waiting to roll back (SEM-9).
    private const string Proposal = $"""
        WITH proposed AS (
            {DecisionTable.DecideMany} FROM unnest($1) one (action) ON CONFLICT (action) DO NOTHING RETURNING action)
        {Question}
        UNION ALL
        SELECT NULL, set_config('idle_in_transaction_session_timeout', $2, true), action::text, NULL, NULL, NULL
        FROM proposed
        """;

    private DbCommand? _proposal;
    private DbTransaction? _open;

    /// <summary>So long a proposal stands at most before it is decided.</summary>
    internal TimeSpan ProposalMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Writes a decision for each scope about which this database decides, and asks what is prepared here, in a
    /// transaction that stays open: the other databases are asked meanwhile. <see cref="Decide"/> or
    /// <see cref="Withdraw"/> has to follow. Throws what the driver throws.
    /// </summary>
    public void Propose(AssistedRound round)
    {
        if (!IsTrusted)
        {
            Ask(round);
        }

        try
        {
            _proposal ??=
                Make(Proposal, new("", Array.Empty<Guid>()), new("", $"{ProposalMax.TotalMilliseconds:F0}ms"));
        }
        catch (DbException)
        {
            database.Decider.Refused(); // its table is looked after before it is asked again
            throw;
        }

        Propose([.. round.Votes.Where(vote => vote.IsDecidedHere)]);
    }

    /// <summary>
    /// Commits the decisions about scopes of which the databases have shown as many branches as ought to be there.
    /// Asked once: a lost answer leaves it unknown what was decided. Throws what the driver throws.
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
            Array.ForEach(ready, vote => vote.Decision = AssistedDecision.Committed);
        }
        catch (DbException e) when (_connection is { } connection && XaDialect.IsAnswer(e, connection))
        {
            database.Decider.Refused();
            Array.ForEach(ready, vote => vote.Decision = AssistedDecision.None);
            Dispose(); // what was prepared in the session may be lost too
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

        TellTimeline(round);
    }

    /// <summary>Nothing is decided: another database could not be asked.</summary>
    public void Withdraw()
    {
        try
        {
            TakeAnswer().Dispose();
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
        _answer = _proposal.ExecuteReaderAsync();
    }

    /// <summary>Leaves only what can be decided: a branch may be missing, or the manager was faster.</summary>
    private AssistedVote[] TakeReady(AssistedRound round)
    {
        while (true)
        {
            HashSet<string> proposed = [];
            Read(TakeAnswer(), round, proposed);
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
