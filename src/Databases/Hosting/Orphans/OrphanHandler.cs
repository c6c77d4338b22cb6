using System.Data.Common;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Resources.Xa.BranchEnd;

namespace Ccr.Resources.Databases;

/// <summary>
/// Lists the prepared branches of the node's databases with their logged outcomes, and resolves single ones.
/// </summary>
internal sealed class OrphanHandler(DatabaseSet databases, WorkerParts parts, ManagerQueries questions)
{
    private const int PollMs = 50;

    private readonly Verdicts _verdicts = new(parts, questions, databases.Decisions);

    /// <summary>Lists the branches of one database or of all. The session sends a long list in parts.</summary>
    public async Task<Orphans> ListAsync(AskOrphans ask, CancellationToken cancel)
    {
        IReadOnlyList<DatabaseServer> asked = ask.Database is null ? databases.All : [Of(ask.Database)];
        Orphans found =
            await new OrphanList(parts, _verdicts, databases.Decisions).OfAsync(asked, cancel).ConfigureAwait(false);
        string[] missing = ask.Database is null ? databases.NotServed : [];
        return new Orphans(ask.Reference, found.Items, [
            .. parts.Registry.ByHand.Where(one => ask.Database is null || one.Database == ask.Database)
                .Select(one => $"{one.Database}: {one.Name}: {one.Sentence} Its manager has not recorded that yet."),
            .. found.Notes, .. missing.Select(name => $"{name}: {DatabaseHealth.NotServed}")])
        {
            Unanswered = [.. found.Unanswered!, .. missing],
        };
    }

    /// <summary>Finishes a branch as its log or the operator says. Returns a message for the operator.</summary>
    /// <exception cref="CcrRefusedException">The branch may not be finished, or does not exist.</exception>
    public async Task<string> ResolveAsync(ResolveOrphan order, CancellationToken cancel)
    {
        DatabaseServer server = Of(order.Database);
        PreparedBranch found = await FindAsync(server, order.Name, cancel).ConfigureAwait(false)
            ?? throw Refused(RefusalCode.UnknownAction,
                $"{order.Database} has no prepared branch '{order.Name}': it is finished, or was never prepared.");
        Claim? claim = found.Managed is { DeciderOrigin: not null } standalone
            ? new Claim(new Branch(standalone.Action, standalone.Branch), standalone.Manager, IsAssisted: false)
            : Claim.Of(found, parts.Self, order.Database);
        KnownNodes nodes = await _verdicts.KnownNodesAsync(cancel).ConfigureAwait(false);
        Verdict verdict = _verdicts.OfName(found, claim, nodes)
            ?? await _verdicts.OfBranchAsync(server, claim!.Branch, found, cancel).ConfigureAwait(false);
        bool? wanted = order.Decision switch
        {
            OrphanDecision.Commit => true,
            OrphanDecision.Rollback => false,
            _ => null,
        };
        (Dictionary<Guid, KnownDatabase> committed, KnownDatabase[] unread) = await databases.Decisions
            .ReadCommitsAsync(verdict.Fate == Fate.NotMine ? [found] : [], parts.Time, cancel).ConfigureAwait(false);
        if (committed.Values.FirstOrDefault() is { } decider)
        {
            return await AsDecidedAsync(server, found, decider, order, cancel).ConfigureAwait(false);
        }

        if (wanted != true && Array.Find(unread, one => one.MayDecide(found.DecidedAt!)) is { } silent)
        {
            throw Refused(RefusalCode.RetryLater,
                $"The database {silent.Name} may have committed the transaction of {found.NativeName}, and "
                + $"its decisions cannot be read now. {UnreachableAdvice.For(silent.Name)}");
        }

        return (verdict.Fate, wanted) switch
        {
            (Fate.Foreign, _) => throw Refused(RefusalCode.NotPermitted,
                $"{server.Database.Quoted(found.NativeName)} is not a branch of Ccr, so Ccr never changes it. Its "
                + $"owner must finish it manually{server.Database.EndingByHand(found)}"),
            (Fate.NotMine, _) when found.Assisted is { } assisted && claim is null =>
                throw Refused(RefusalCode.NotMine, OtherManagerMessage(server, found, nodes.NodeOf(assisted))),
            (Fate.Live, _) => throw Refused(RefusalCode.WrongState,
                $"{claim!.Branch} is still active: its owner holds it, or the transaction is still open. Stop that "
                + "Client, or wait for the transaction's timeout; the branch is then rolled back automatically."),
            (Fate.NotMine, bool commits) when claim is not null =>
                await EndOfOtherLogAsync(server, found, claim, commits, order.Operator, cancel).ConfigureAwait(false),
            (Fate.NotMine, _) => throw Refused(RefusalCode.NotMine,
                $"{found.NativeName} is {verdict.Text}: only that manager may finish it. Run the command there. No "
                + "database of this node shows a commit decision, which does not prove a rollback."),
            (Fate.InDoubt, bool commits) when verdict.Subordinate is not null =>
                await ResolveActionAsync(claim!.Branch, verdict, commits, order.Operator, cancel).ConfigureAwait(false),
            (Fate.InDoubt, _) or (Fate.Undecided, null) =>
                throw Refused(RefusalCode.WrongState, $"{claim!.Branch} is {Printable.Clause(verdict.Text)}."),
            (Fate.Undecided, bool commits) =>
                await OverrideAsync(server, found, claim!, verdict.Fate, commits, order.Operator, cancel)
                    .ConfigureAwait(false),
            (Fate fate, bool commits) when commits != (fate == Fate.Commit) =>
                await OverrideAsync(server, found, claim!, fate, commits, order.Operator, cancel).ConfigureAwait(false),
            _ => await AsLoggedAsync(server, found, verdict, cancel).ConfigureAwait(false),
        };
    }

    /// <summary>
    /// Commits a branch whose deciding database has committed. That decision is final, so this needs neither the
    /// branch's log nor a record of a manual resolution.
    /// </summary>
    private async Task<string> AsDecidedAsync(
        DatabaseServer server, PreparedBranch found, KnownDatabase decider, ResolveOrphan order,
        CancellationToken cancel)
    {
        string name = server.Definition.Name, decidedBy = decider.Name;
        if (order.Decision == OrphanDecision.Rollback)
        {
            throw Refused(RefusalCode.WrongState,
                $"The database {decidedBy} has committed the transaction of {found.NativeName}, and a rollback would "
                + "split it. Run resolve-orphan without --rollback to commit the branch.");
        }

        // This is recovery's query, which makes the decision's row durable before anything depends on it.
        if (!await decider.Database!.Decisions!.CommitsAsync(found.DecidedAt!.Action, cancel).ConfigureAwait(false))
        {
            throw Refused(RefusalCode.RetryLater, $"{decidedBy} no longer shows that decision: see 'ccrctl orphans'.");
        }

        DatabasesLog.ByHand(parts.Logger, name, order.Operator, "commits", found.NativeName);
        EndResult end = await server.Database.EndAsync(found.NativeName, commit: true, cancel).ConfigureAwait(false);
        return end.End == BranchEnd.Done
            ? $"{found.NativeName} at {name} is committed, as the database {decidedBy} has decided."
            : throw Refused(RefusalCode.Resource, end.Refusal.Text);
    }

    /// <summary>Reports the branch to the manager, which finishes it as its log says.</summary>
    private async Task<string> AsLoggedAsync(
        DatabaseServer server, PreparedBranch found, Verdict verdict, CancellationToken cancel)
    {
        await FinishAsync(server, found.NativeName, cancel).ConfigureAwait(false);
        return $"{found.NativeName} at {server.Definition.Name} is ended as the log says: {verdict.Text}.";
    }

    /// <summary>
    /// Stores the operator's decision, and then lets the manager finish the branch. If the manager's outcome differs,
    /// the stored decision wins, and the manager records heuristic damage (SEM-4).
    /// </summary>
    private async Task<string> OverrideAsync(
        DatabaseServer server, PreparedBranch found, Claim claim, Fate fate, bool commits, string by,
        CancellationToken cancel)
    {
        RecordResolution(server, found, claim, commits, by);
        await FinishAsync(server, found.NativeName, cancel).ConfigureAwait(false);
        return $"{found.NativeName} at {server.Definition.Name} is {OutcomeText(commits)} manually, "
            + (fate == Fate.Undecided
                ? "instead of by the deciding database. Check whether that database has the same outcome."
                : $"contrary to the log. That is heuristic damage of {claim.Branch.Action}: it stays recorded until "
                    + $"'ccrctl forget {ShellWord.Quoted($"{claim.Branch.Action}")}'.");
    }

    /// <summary>
    /// Finishes a branch of another log. Its manager cannot be notified, so the registry keeps the decision.
    /// </summary>
    private async Task<string> EndOfOtherLogAsync(
        DatabaseServer server, PreparedBranch found, Claim claim, bool commits, string by, CancellationToken cancel)
    {
        RecordResolution(server, found, claim, commits, by);
        EndResult end = await server.Database.EndAsync(found.NativeName, commits, cancel).ConfigureAwait(false);
        return end.End == BranchEnd.Done
            ? $"{found.NativeName} at {server.Definition.Name} is {OutcomeText(commits)} manually. The manager that it "
                + $"belongs to, {claim.Promised}, is not this one: the decision stays recorded in this node's list of "
                + "databases."
            : throw Refused(RefusalCode.Resource, end.Refusal.Text);
    }

    private async Task<string> ResolveActionAsync(
        Branch branch, Verdict verdict, bool commits, string by, CancellationToken cancel) =>
        (await questions.AskAsync<Accomplished, Resolve>(
            reference => new Resolve(
                reference, branch.Action, verdict.Subordinate, commits ? Decision.Commit : Decision.Rollback, by),
            cancel).ConfigureAwait(false)).Text;

    private void RecordResolution(DatabaseServer server, PreparedBranch found, Claim claim, bool commits, string by)
    {
        long nowUs = (parts.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / 10;
        // Another log of the same node name uses the same IDs. Its record must not match a transaction of this log.
        string action = claim.Promised.Log == parts.Self.Log
            ? claim.Branch.Action.ToString()
            : $"{claim.Branch.Action} of log {claim.Promised.Log}";
        parts.Registry.Note(new ManualResolution(
            server.Definition.Name, found.NativeName, action, claim.Branch.Id.ToString(), commits, by, nowUs));
        DatabasesLog.ByHand(
            parts.Logger, server.Definition.Name, by, commits ? "commits" : "rolls back", found.NativeName);
    }

    /// <summary>Reports the branch to the manager by a scan, and waits until the manager has finished it.</summary>
    private async Task FinishAsync(DatabaseServer server, string name, CancellationToken cancel)
    {
        if (await server.Worker.ScanInTimeAsync(cancel).ConfigureAwait(false) is { } why)
        {
            throw Refused(RefusalCode.RetryLater, $"{server.Definition.Name}: {why}");
        }

        if (!await Poll.UntilAsync(
            async () => await FindAsync(server, name, cancel).ConfigureAwait(false) is null,
            DatabaseLimits.Patience / 2, TimeSpan.FromMilliseconds(PollMs), parts.Time, cancel).ConfigureAwait(false))
        {
            throw Refused(RefusalCode.RetryLater,
                $"{name} is still prepared at {server.Definition.Name}: its owner is connected and holds it, or "
                + "the database refuses to end it (see the manager's log). The manager keeps retrying.");
        }
    }

    private static async Task<PreparedBranch?> FindAsync(DatabaseServer server, string name, CancellationToken cancel)
    {
        try
        {
            IReadOnlyList<PreparedBranch> all = await server.Database.ScanAsync(cancel).ConfigureAwait(false);
            return all.FirstOrDefault(one => one.IsHere && one.NativeName == name)
                ?? all.FirstOrDefault(one => one.IsHere && IsShownAs(one.NativeName, name));
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancel.IsCancellationRequested)
        {
            throw Refused(RefusalCode.RetryLater, $"{server.Definition.Name}: {server.Database.Explain(e)}");
        }
    }

    /// <summary>True if the operator has typed the name as Ccr prints it: as an SQL literal, or with escapes.</summary>
    private static bool IsShownAs(string name, string shown) =>
        SqlText.Literal(name) == shown || Printable.Of(name) == shown;

    private DatabaseServer Of(string name) => databases.Find(name) ?? throw Refused(
        RefusalCode.NoSuchServer, $"This node has no database {name}: 'ccrctl databases' lists those that it has.");

    private static string OutcomeText(bool commits) => commits ? "committed" : "rolled back";

    /// <summary>The message for a branch of another manager. Only that manager's log has the outcome.</summary>
    private static string OtherManagerMessage(DatabaseServer server, PreparedBranch found, NodeName? node) =>
        $"{server.Database.Quoted(found.NativeName)} belongs to " + (node is { } known
            ? $"the manager of node {known}: run 'ccrctl orphans' there to see its decision, and start that node if it "
                + "is down. It finishes the branch automatically. "
            : "another node's manager, to a lost log, or not to Ccr at all: run 'ccrctl orphans' at every node whose "
                + "programs use this database, including nodes that are down now. The right one shows its decision, "
                + "and finishes the branch. ")
        + "Only if that log is permanently lost, or no node knows the branch, finish it manually"
        + server.Database.EndingByHand(found);

    private static CcrRefusedException Refused(RefusalCode code, string text) => new(new Refusal(code, text));
}
