using System.Text.Json.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using static Ccr.Monitoring.Json;

namespace Ccr.Monitoring;

/// <summary>A node's open transactions and recent rollbacks in api/state, as ccrctl lists them.</summary>
internal static class NodeDocument
{
    private const int OpenListed = 50, LocksListed = 5;

    /// <summary>Younger transactions would only make the page flicker, and cost questions to other nodes.</summary>
    private const int AgeMsMin = 1_000;

    public static async Task<JsonObject> OpenAsync(string socket)
    {
        (Actions? all, string? error) = await ManagerQuery.AskAsync<Actions, AskActions>(
            socket, reference => new(reference, null, Held: false, OpenView.ActionsMax)).ConfigureAwait(false);
        ActionStatus[] old = [.. (all?.Items ?? []).Where(IsListed).DistinctBy(one => one.Action)];
        ActionStatus[] listed = [.. old.Take(OpenListed)];
        (Status? status, string? noName) = listed.Length == 0 ? default
            : await ManagerQuery.AskAsync<Status, AskStatus>(socket, reference => new(reference)).ConfigureAwait(false);
        OpenTransactions open = status is null ? new() : await OpenTransactions.ReadAsync(
            status.Identity.Node, listed.Select(one => one.Action), (node, some) => ViewAsync(socket, node, some))
            .ConfigureAwait(false);
        return new JsonObject
        {
            ["error"] = Text(error ?? noName),
            ["isCut"] = old.Length > OpenListed || (all is { Items: [.., { AgeMs: >= AgeMsMin }] }
                && all.Total > all.Items.Count),
            ["notes"] = List(open.Notes, Text),
            ["items"] = List(listed, one => Of(one, open.Find(one.Action) ?? new OpenTransaction())),
        };
    }

    public static async Task<JsonObject> RollbacksAsync(string socket)
    {
        (Rollbacks? recent, string? error) = await ManagerQuery.AskAsync<Rollbacks, AskRollbacks>(
            socket, reference => new(reference)).ConfigureAwait(false);
        return new JsonObject
        {
            ["error"] = Text(error),
            ["items"] = List(recent?.Groups, one => new JsonObject
            {
                ["id"] = Text(one.Last),
                ["count"] = one.Count,
                ["lastAgoMs"] = one.LastAgoMs,
                ["code"] = Words(one.Why.Code),
                ["reason"] = Text(one.Why.Text.ReplaceLineEndings(" ")),
            }),
        };
    }

    private static bool IsListed(ActionStatus action) =>
        action is { AgeMs: >= AgeMsMin, State: not (WirePhrases.DamagedState or WirePhrases.HeldState) };

    private static async Task<OpenView> ViewAsync(string socket, NodeName node, AtomicActionId[] actions)
    {
        (OpenReport? report, string? error) = await ManagerQuery.AskAsync<OpenReport, AskOpen>(
            socket, reference => new(reference, node, actions)).ConfigureAwait(false);
        return report?.View ?? new OpenView([], [], [error!]);
    }

    private static JsonObject Of(ActionStatus action, OpenTransaction open) => new()
    {
        ["id"] = Text(action.Action),
        ["ageMs"] = action.AgeMs,
        ["outcome"] = Words(action.Outcome),
        ["program"] = Text(open.Program?.Name),
        ["process"] = open.Program?.ProcessId,
        ["user"] = Text(open.Program?.User),
        ["servers"] = List(open.Servers, Text),
        ["moreServers"] = open.MoreServers,
        ["lockCount"] = open.LockCount,
        ["locks"] = List(open.Locks.Take(LocksListed), one => new JsonObject
        {
            ["name"] = Text($"{one.Server}:{one.Lock.Name}"),
            ["waiters"] = List(one.Lock.Waiters, Text),
            ["moreWaiters"] = one.Lock.MoreWaiters,
            ["failed"] = one.Lock.Failed,
        }),
        ["awaited"] = List(open.Awaited.Take(LocksListed), one => new JsonObject
        {
            ["name"] = Text($"{one.Server}:{one.Lock.Name}"),
            ["holder"] = Text(one.Lock.Holder),
        }),
    };
}
