using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Finds the database that may have decided a branch's outcome, and queries it (ADR 0012). The query writes a fence
/// where there is no decision, so the result is final. If a log may decide the branch, that log must first have
/// reported no commit. Databases are queried in parallel, so a silent one delays only the branches that it may decide.
/// </summary>
/// <param name="databases">Returns the databases that can prepare.</param>
/// <param name="onePhase">The databases that cannot prepare.</param>
internal sealed class DecisionLookup(Func<IEnumerable<KnownDatabase>> databases, IReadOnlyList<OutcomeTable> onePhase)
{
    private readonly ConcurrentDictionary<string, ulong> _numbers = new(StringComparer.Ordinal);

    /// <summary>Caches outcomes, for use while their database is down. Null without a cache.</summary>
    public SeenDecisions? Seen { get; init; }

    /// <summary>Asks the replicas of a caller. Null where no manager has links.</summary>
    public Func<CallName, CancellationToken, Task<(bool? Commits, string WhyNot)>>? AskCaller { get; init; }

    /// <summary>
    /// Finds the outcome of a branch whose log has no commit record. If it is unknown now, Commits is null and WhyNot
    /// has the reason.
    /// </summary>
    public async Task<(bool? Commits, string WhyNot)> AskAsync(DecisionPlace place, CancellationToken cancel)
    {
        if (place.Call is { } call)
        {
            return AskCaller is null
                ? (null, "its caller's database decides.")
                : await AskCaller(call, cancel).ConfigureAwait(false);
        }

        (bool? Commits, string WhyNot) answer = Seen?.Of(place) is { } seen ? (seen, "")
            : OutcomeTable.MayDecide(place) ? await OutcomeTable.AskAsync(onePhase, place, cancel).ConfigureAwait(false)
            : (null, "");
        if (answer.Commits is null)
        {
            (bool? found, string whyNot) = await AskAllAsync(place, null, cancel).ConfigureAwait(false);
            answer = (found, answer.WhyNot.Length > 0 ? answer.WhyNot : whyNot);
        }

        if (answer.Commits is { } commits)
        {
            Seen?.Add(place, commits);
        }

        return answer;
    }

    /// <summary>
    /// Finds the outcome of a branch that no log can decide: it was prepared without the log, or a one-phase database
    /// decides it.
    /// </summary>
    public Task<(bool? Commits, string WhyNot)> AskWithoutLogAsync(PreparedBranch branch, CancellationToken cancel) =>
        branch.Managed!.DeciderOrigin is null or 0
            ? OutcomeTable.AskAsync(onePhase, branch.DecidedAt!, cancel)
            : AskAllAsync(branch.DecidedAt!, branch.Managed, cancel);

    /// <summary>Reads the commit decisions of branches of any log. It writes no fence.</summary>
    /// <returns>The database of each decision, and the databases that have not answered.</returns>
    public async Task<(Dictionary<Guid, KnownDatabase> Committed, KnownDatabase[] Silent)> ReadCommitsAsync(
        IEnumerable<PreparedBranch> branches, TimeProvider time, CancellationToken cancel)
    {
        Guid[] actions = [.. branches.Select(one => one.DecidedAt?.Action).OfType<Guid>().Distinct()];
        KnownDatabase[] asked = actions.Length == 0 ? [] : [.. databases()];
        using Deadline deadline = new(DatabaseLimits.ConnectTimeout, time, cancel);
        Task<IReadOnlyList<Guid>>[] answers = Array.ConvertAll(
            asked,
            one => one.Database is SqlDatabase { Kind.Rows: { } rows } sql
                ? sql.UseAsync(connection => rows.CommittedAsync(connection, actions, deadline.Token), deadline.Token)
                : Task.FromResult<IReadOnlyList<Guid>>([]));
        await ((Task)Task.WhenAll(answers)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
        Dictionary<Guid, KnownDatabase> committed = [];
        foreach ((KnownDatabase database, Task<IReadOnlyList<Guid>> answer) in asked.Zip(answers))
        {
            foreach (Guid action in answer.IsCompletedSuccessfully ? await answer.ConfigureAwait(false) : [])
            {
                committed.TryAdd(action, database);
            }
        }

        return (committed, [.. asked.Where((_, index) => !answers[index].IsCompletedSuccessfully)]);
    }

    private async Task<(bool? Commits, string WhyNot)> AskAllAsync(
        DecisionPlace place, XaName? standalone, CancellationToken cancel)
    {
        using CancellationTokenSource enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        (List<string> reasons, bool isRolledBack) = ([], false);

        // A database that last had the wanted number is queried first. That usually saves the queries to all others.
        foreach (IGrouping<bool, KnownDatabase> group in databases()
            .GroupBy(one => (_numbers.TryGetValue(one.Name, out ulong last) ? last : one.Number) is { } number
                && place.MayBe(number)).OrderByDescending(group => group.Key))
        {
            await foreach (Task<(bool?, string?)> asking in
                Task.WhenEach(group.Select(one => TryAskAsync(one, place, standalone, enough.Token)).ToArray())
                    .ConfigureAwait(false))
            {
                (bool? commits, string? whyNot) = await asking.ConfigureAwait(false);
                if (commits == true || (commits == false && !place.IsShort))
                {
                    _ = enough.CancelAsync();
                    return (commits, "");
                }

                isRolledBack |= commits == false; // a short number may also match another database
                reasons.AddRange(whyNot is null ? [] : [whyNot]);
            }
        }

        cancel.ThrowIfCancellationRequested();
        reasons.Sort(StringComparer.Ordinal);
        return reasons.Count > 0 ? (null, "the deciding database cannot be queried: " + string.Join(' ', reasons))
            : isRolledBack ? (false, "")
            : standalone is not null ? (null, "the deciding database is not one of this program's.")
            : (null, "the deciding database is not registered at this node: add it with 'ccrctl databases add NAME "
                + "--connection -', under the name that its application uses.");
    }

    /// <summary>
    /// Queries one database. Returns neither an outcome nor a reason if the branch names another one.
    /// </summary>
    private async Task<(bool?, string?)> TryAskAsync(
        KnownDatabase known, DecisionPlace place, XaName? standalone, CancellationToken cancel)
    {
        if (known.Database is not { } database)
        {
            return (null, place.IsShort && known.MayDecide(place) ? $"{known.Name}: {known.WhyNot}" : null);
        }

        try
        {
            return !await IsMeantAsync(known, place, cancel).ConfigureAwait(false) ? default
                : standalone is null
                    ? (await database.Decisions!.CommitsAsync(place.Action, cancel).ConfigureAwait(false), null)
                : (await new StandaloneDecisions((SqlDatabase)database).SettleAsync(
                        standalone.Manager.Log, place.Action, new(standalone.DeciderOrigin!.Value), cancel)
                        .ConfigureAwait(false),
                    $"{known.Name} has failed over, or is a restored copy or a clone, and may lack the decision. See "
                    + "'ccrctl orphans'. The command resolve-orphan finishes a branch.");
        }
        catch (Exception e)
        {
            return (null, known.MayDecide(place) ? $"{known.Name}: {database.Explain(e)}" : null);
        }
    }

    /// <summary>
    /// True if the branch names this database as its decider. The number is read each time, because a recreated
    /// database has decided nothing.
    /// </summary>
    private async Task<bool> IsMeantAsync(KnownDatabase known, DecisionPlace place, CancellationToken cancel)
    {
        if (known.Database!.Decisions is not { } decisions || (place.IsShort && !decisions.DecidesAssisted))
        {
            return false;
        }

        // A short number may also be that of a database which has no table of decisions.
        return (place.MayBe(_numbers[known.Name] = await decisions.IdAsync(known.Name, cancel).ConfigureAwait(false))
                || (await decisions.RecordedIdsAsync(known.Name, cancel).ConfigureAwait(false)).Any(place.MayBe))
            && (!place.IsShort || await decisions.ClockAsync(cancel).ConfigureAwait(false) is not null);
    }
}
