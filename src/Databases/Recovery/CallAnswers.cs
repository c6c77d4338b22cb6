using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Databases.Contracts.Names;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Databases.Recovery;

/// <summary>
/// Answers another application's questions about calls (ADR 0051). It answers only for logs that this replica's store
/// has had, so a clone answers nothing about its original's later calls.
/// </summary>
internal sealed class CallAnswers(IStoreLineage? store, TimeProvider time)
{
    /// <summary>A longer list would not fit into a frame.</summary>
    private const int PreparedMax = 2_000;

    private static readonly CallAnswer NotHere =
        CallAnswer.Unknown("Its log store does not have the call's log, or is an old copy.");

    public async Task<CallAnswer> AnswerAsync(NodeName peer, CallQuestion question)
    {
        if (store is null)
        {
            return NotHere;
        }

        if (store.DeciderAt(question is (CallTopic.Decision, { } asked) ? asked.Place : 0) is not { } database)
        {
            return CallAnswer.Unknown("It does not have the database that decides the call, or has a clone of it.");
        }

        try
        {
            using Deadline deadline = new(DatabaseLimits.Patience, time);
            return question switch
            {
                (CallTopic.Decision, { } call) when SlotNames.AreOfOneApplication(peer, call.Service.Node) =>
                    await DecisionAsync(store, database, call, deadline.Token).ConfigureAwait(false),
                (CallTopic.End, { } call) when SlotNames.AreOfOneApplication(peer, call.Action.Owner.Node) =>
                    await EndAsync(store, call, deadline.Token).ConfigureAwait(false),
                (CallTopic.Prepared, _) => await PreparedAsync(store, peer, deadline.Token).ConfigureAwait(false),
                _ => CallAnswer.Unknown($"{peer} has no part in that call."),
            };
        }
        catch (Exception e)
        {
            return CallAnswer.Unknown($"{database.Name}: {database.Explain(e)}");
        }
    }

    /// <summary>The answer leaves only when the standbys have the decision, or the abort marker.</summary>
    private static async Task<CallAnswer> DecisionAsync(
        IStoreLineage store, SqlDatabase decider, CallName call, CancellationToken cancel) =>
        call.Action.Suffix.TryGetCounter(out uint epoch, out _)
        && await store.HasHadAsync(call.Action.Owner.Node, call.CallerLog, epoch, cancel).ConfigureAwait(false)
            ? CallAnswer.Of(await decider.Decisions!.CommitsAsync(CallKeys.KeyOf(call), cancel).ConfigureAwait(false))
            : NotHere;

    private static async Task<CallAnswer> EndAsync(IStoreLineage store, CallName call, CancellationToken cancel) =>
        await store.HasHadAsync(call.Service.Node, call.Service.Log.Hash, call.Service.Epoch, cancel)
            .ConfigureAwait(false)
            ? CallAnswer.Of(!(await ScanAsync(store, cancel).ConfigureAwait(false)).Contains(call))
            : NotHere;

    /// <summary>A scan counts only when the standbys have caught up with it.</summary>
    private static async Task<IEnumerable<CallName>> ScanAsync(IStoreLineage store, CancellationToken cancel) =>
        (await store.Database.ScanDurablyAsync(cancel).ConfigureAwait(false))
        .Select(branch => branch.Managed?.Call).OfType<CallName>();

    private static async Task<CallAnswer> PreparedAsync(IStoreLineage store, NodeName caller, CancellationToken cancel)
    {
        ManagerIdentity[] logs = [.. store.Logs];
        ProofKey[] prepared = [.. (await ScanAsync(store, cancel).ConfigureAwait(false))
            .Where(call => SlotNames.AreOfOneApplication(call.Action.Owner.Node, caller))
            .Select(call => new ProofKey(CallKeys.KeyOf(call)))];
        return prepared.Length > PreparedMax
            ? CallAnswer.Unknown($"More than {PreparedMax} calls are prepared.")
            : new CallAnswer(CallResult.Yes, "", logs, prepared);
    }
}
