using Ccr.AtomicActions;
using Ccr.Histories;
using Ccr.Histories.Bank;
using Ccr.Histories.ListAppend;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Simulation;

/// <summary>What must hold when all has come to rest.</summary>
internal sealed class FinalChecks(SimWorld world)
{
    /// <summary>V1: nothing is undecided any more, and nobody waits.</summary>
    internal void Quiet(string when)
    {
        if (Restless(when) is { } why)
        {
            throw new SimulationException(why);
        }
    }

    /// <summary>What is not at rest, or null.</summary>
    internal string? Restless(string when) =>
        world.Nodes.Select(node => Restless(node, when)).FirstOrDefault(why => why is not null)
        ?? (world.Clients.Find(c => c is { IsAlive: true, IsDone: false }) is { } waiting
            ? $"V1: Client {waiting.Name} still waits for {waiting.Action} {when}."
            : null);

    /// <summary>Every Server, and every Client's knowledge, agree with one outcome of each action.</summary>
    internal void Agreement()
    {
        foreach ((AtomicActionId action, ActionTruth truth) in world.Truth.Actions)
        {
            if (truth.OnePhaseDamage is { } kind)
            {
                ToldOfDamage(action, truth.Client, kind);
            }

            if (truth.Tainted is not null || truth.OnePhaseDamage is not null)
            {
                Damage(action, truth);
                continue;
            }

            if (truth is { DamageRecorded: { } damage, MayHaveHazard: false })
            {
                throw new SimulationException($"I10: damage of {action} is recorded, and there was none: {damage}");
            }

            BranchTruth[] ended = [.. truth.Branches.Where(b => b.Committed is not null)];
            bool committed = ended.Any(b => b.Committed is true);
            if (committed && ended.FirstOrDefault(b => b.Committed is false) is { } other)
            {
                throw new SimulationException($"I1: {action} is committed at {Names(ended, true)} "
                    + $"and rolled back at {Names(ended, false)}, first {other.Branch.Branch}.");
            }

            if (truth.Client is { } client)
            {
                Told(action, client, ended, committed);
            }
        }
    }

    /// <summary>A1 and A2, by the checkers of the histories: the data are what the committed branches made.</summary>
    internal void Data()
    {
        bool tainted = world.Truth.Actions.Any(a => a.Value.Tainted is not null);
        ServerPlaceOf[] places = [.. world.Nodes.SelectMany(n => n.Places)];
        long[] expected = [.. places.SelectMany(Replayed)];
        long[] last = [.. places.SelectMany(p => p.State.Balances)];
        long opening = last.Length * ServerState.OpeningBalance;
        if (BankChecker.CheckEnd(expected, last, tainted ? expected.Sum() : opening, []) is { } money)
        {
            throw new SimulationException($"A1: {money} Accounts are numbered through "
                + $"{string.Join(", ", places.Select(p => p.Name))}, {ServerState.Accounts} each.");
        }

        if (!tainted && ListAppendChecker.Check(ListCalls(places)) is { IsGood: false } lists)
        {
            throw new SimulationException($"A2: {lists}");
        }
    }

    private IEnumerable<BranchTruth> CommittedAt(ServerPlaceOf place, ActionTruth truth) => truth.Branches.Where(b =>
        ReferenceEquals(b.Place, place) && b.Committed is true && b.Generation == world.Truth.GenerationOf(place));

    private long[] Replayed(ServerPlaceOf place)
    {
        ServerState state = new();
        foreach (BranchTruth branch in world.Truth.Actions.SelectMany(a => CommittedAt(place, a.Value)))
        {
            state.Apply(branch.Effects);
        }

        return state.Balances;
    }

    // Every action that appended, all at one time; then one that reads all lists.
    private IEnumerable<Call> ListCalls(ServerPlaceOf[] places)
    {
        int next = 0;
        foreach ((AtomicActionId action, ActionTruth truth) in world.Truth.Actions)
        {
            Micro[] appends = [.. places.SelectMany((place, at) => CommittedAt(place, truth)
                .SelectMany(b => b.Effects).Where(e => e.IsList)
                .Select(e => Micro.Append((at * ServerState.Lists) + e.Cell, (int)e.Value)))];
            if (appends.Length > 0)
            {
                yield return new Call(
                    next, next++, int.MaxValue, EventType.Ok, new ListTransaction(appends), action.ToString());
            }
        }

        Micro[] reads = [.. places.SelectMany(p => p.State.Items)
            .Select((items, key) => Micro.Read(key, [.. items.Select(i => (int)i)]))];
        yield return new Call(
            next, int.MaxValue + 1L, long.MaxValue, EventType.Ok, new ListTransaction(reads), null);
    }

    /// <summary>V2: the logs hold nothing but what SEM-1 and SEM-4 keep.</summary>
    internal void Logs()
    {
        foreach (SimNode node in world.Nodes)
        {
            foreach (LogContent record in node.Record.Live)
            {
                // SEM-1: every outcome has been acknowledged by now.
                bool kept = record is LogDamage or OnePhaseServer or OutcomeHorizon or OperatorNote;
                if (!kept)
                {
                    throw new SimulationException($"V2: the log of {node.Name} still holds {record}.");
                }
            }
        }
    }

    // A Server that answered an order with what it had done by hand is heard (SEM-4).
    private static void Damage(AtomicActionId action, ActionTruth truth)
    {
        if (truth.Damages.Count > 0 && truth.DamageRecorded is null)
        {
            throw new SimulationException(
                $"I10: a Server of {truth.Damages[0].Node} did damage to {action}, and no log ever named it.");
        }
    }

    // A damaged one-phase commit is no rollback, and a hazard is no commit either (SEM-5).
    private static void ToldOfDamage(AtomicActionId action, SimClient? client, DamageKind kind)
    {
        if (client?.Told == Simulation.Told.RolledBack
            || (client?.Told == Simulation.Told.Committed && kind == DamageKind.Hazard))
        {
            throw new SimulationException(
                $"I9: {client.Name} was told that {action} is {client.Told}; its Server reported a {kind}.");
        }
    }

    private string? Restless(SimNode node, string when)
    {
        if (node.LiveManager is not { } manager)
        {
            return $"V1: the manager of {node.Name} does not run {when}.";
        }

        foreach (SimLane lane in manager.Lanes)
        {
            ActionStatus? live = lane.Core.LiveCount == 0 ? null
                : lane.Core.Describe(null, held: false).FirstOrDefault(a => a.State is not ("Damaged" or "Held"));
            if (live is not null)
            {
                return $"V1: {live.Action} is still {live.State} at {node.Name} {when} "
                    + $"({string.Join(", ", live.Branches.Select(b => $"{b.To} {b.State}"))}; {live.Note}).";
            }
        }

        return node.Places.Select(place => Restless(place, when)).FirstOrDefault(why => why is not null);
    }

    private string? Restless(ServerPlaceOf place, string when)
    {
        if (place.Running is not { IsAlive: true } server)
        {
            return $"V1: {place.Name} does not run {when}.";
        }

        foreach (BranchOf branch in server.Undecided)
        {
            if (world.Truth.Of(branch.Action).Tainted is null)
            {
                return $"V1: {place.Name} is still in doubt about {branch.Action} {when}.";
            }
        }

        return server.Begun.Count > 0 ? $"V1: {place.Name} still works for {server.Begun.First().Action} {when}."
            : server.HoldsLocks && !server.Undecided.Any() ? $"V1: {place.Name} holds locks for nobody {when}."
            : null;
    }

    private static void Told(AtomicActionId action, SimClient client, BranchTruth[] ended, bool committed)
    {
        if (client.Told == Simulation.Told.RolledBack && committed)
        {
            throw new SimulationException(
                $"I9: {client.Name} was told that {action} is rolled back; {Names(ended, true)} committed it.");
        }

        if (client.Told != Simulation.Told.Committed)
        {
            return;
        }

        foreach ((string server, WorkRequest request) in client.DoneWork)
        {
            bool there = request.Effects.Count == 0 || ended.Any(b =>
                b.Place.Name == server && b.Branch == request.Branch && b.Committed is true
                && request.Effects.All(b.Effects.Contains));
            if (!there)
            {
                throw new SimulationException($"I9: {client.Name} was told that {action} is committed; "
                    + $"its work at {server} in {request.Branch.Branch} is not.");
            }
        }
    }

    private static string Names(BranchTruth[] ended, bool committed) =>
        string.Join(", ", ended.Where(b => b.Committed == committed).Select(b => b.Place.Name).Distinct());
}
