using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Databases.Contracts.Names;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Databases.Recovery;

/// <summary>What a manager asks other applications about the calls that a database decides (ADR 0051).</summary>
internal sealed class CallRecovery(ManagerQueries manager, ManagerIdentity self, IStoreLineage? store)
{
    /// <summary>Finds the outcome of this service's branch. The caller writes an abort marker if it has none.</summary>
    public async Task<(bool? Commits, string WhyNot)> AskCallerAsync(CallName call, CancellationToken cancel)
    {
        CallAnswer answer =
            await AskAsync(call.Action.Owner.Node, new(CallTopic.Decision, call), cancel).ConfigureAwait(false);
        return answer.Result == CallResult.Unknown
            ? (null, $"its caller's database decides. {answer.WhyUnknown}")
            : (answer.Result == CallResult.Yes, "");
    }

    /// <summary>
    /// Deletes this caller's decisions that no service needs, by the rule of <see cref="DecisionCleanup"/>. Each
    /// service scans its own database. Returns how many were deleted.
    /// </summary>
    public async Task<int> CleanUpAsync(CancellationToken cancel)
    {
        if (store is null)
        {
            return 0;
        }

        Status status = await manager.AskAsync<Status, AskStatus>(static reference => new(reference), cancel)
            .ConfigureAwait(false);
        NodeName[] services = [.. status.Peers.Where(peer => peer.Version is not null)
            .Select(peer => peer.Identity.Node).Where(SlotNames.IsShared).DistinctBy(SlotNames.ApplicationOf)];
        int deleted = 0;
        foreach (SqlDatabase database in services is [] ? [] : store.Deciders)
        {
            deleted += await CleanUpAsync(database.Decisions!, services, cancel).ConfigureAwait(false);
        }

        return deleted;
    }

    private async Task<int> CleanUpAsync(IDecisions decisions, NodeName[] services, CancellationToken cancel)
    {
        if (await decisions.ClockAsync(cancel).ConfigureAwait(false) is not { } clock)
        {
            return 0;
        }

        int deleted = 0;
        foreach (NodeName service in services)
        {
            CallAnswer scan = await AskAsync(service, new(CallTopic.Prepared, null), cancel).ConfigureAwait(false);
            foreach (ManagerIdentity log in scan.Logs.Where(one => SlotNames.AreOfOneApplication(one.Node, service)))
            {
                deleted += await decisions
                    .SweepAsync(CallKeys.RangeOf(self.Node, log), clock, scan.Prepared.Select(one => one.Key), cancel)
                    .ConfigureAwait(false);
            }
        }

        return deleted;
    }

    private async Task<CallAnswer> AskAsync(NodeName node, CallQuestion question, CancellationToken cancel) =>
        (await manager.AskAsync<ReplicaAnswered, AskReplicas>(reference => new(reference, node, question), cancel)
            .ConfigureAwait(false)).Answer;
}
