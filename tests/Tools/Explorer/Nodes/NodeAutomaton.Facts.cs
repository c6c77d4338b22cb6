using Ccr.AtomicActions;
using Ccr.Explorer.Lanes;
using Ccr.Protocol.Messages;

namespace Ccr.Explorer.Nodes;

/// <content>What a node may do by itself, and when all is over at it.</content>
internal sealed partial class NodeAutomaton
{
    private NodeFacts FindFacts(NodeState state)
    {
        List<(NodeStep Step, When When)> steps = [];
        if (state.IsUp)
        {
            AddServerSteps(state, steps);
            AddClientSteps(state, steps);
            AddManagerSteps(state, steps);
        }
        else
        {
            steps.Add((new NodeStep(NodeStepKind.Restart), When.Always));
        }

        int prompt = steps.Count(s => s.When == When.Prompt);
        return new NodeFacts
        {
            IsUp = state.IsUp,
            Epoch = state.Epoch,
            Seen = state.Seen,
            IsPromised = state.Branch == AtServer.Prepared,
            Steps = [.. steps.Select(s => new LocalStep(NumberOf(s.Step), s.When))],
            Connecting = [.. state.Connecting],
            IsClean = state.IsUp && IsClean(state, _lanes.FactsOf(state.Lane)),
            IsBusy = prompt > 0,
            Only = prompt == 1 ? NumberOf(steps.Find(s => s.When == When.Prompt).Step) : -1,
            Returns = steps.Exists(s => IsReturn(s.Step)),
            Acts = steps.Exists(s => s.When == When.Always && !IsReturn(s.Step)),
        };
    }

    private static bool IsReturn(NodeStep step) => step.Kind is NodeStepKind.Restart or NodeStepKind.ServerBack;

    private void AddManagerSteps(NodeState state, List<(NodeStep Step, When When)> steps)
    {
        LaneFacts lane = _lanes.FactsOf(state.Lane);
        if (state.Forcing)
        {
            steps.Add((new NodeStep(NodeStepKind.Force), _prompt));
        }
        else if (state.Gate.Count > 0)
        {
            // A confirmation waits for an unforced record, which the log flushes when it is idle.
            steps.Add((new NodeStep(NodeStepKind.Force), When.Always));
        }

        for (int i = 0; i < lane.Deadlines.Length; i++)
        {
            bool retry = lane.Deadlines[i].Kind is "RecoverRetry" or "Damage";
            steps.Add((new NodeStep(NodeStepKind.Deadline, i), retry ? When.Retry : When.Deadline));
        }

        for (int kept = 0; kept <= state.Written.Count; kept++)
        {
            steps.Add((new NodeStep(NodeStepKind.Crash, kept), When.Fault));
        }

        for (int copy = 0; copy < state.Copies.Count; copy++)
        {
            steps.Add((new NodeStep(NodeStepKind.OldCopy, copy), When.Fault));
        }

        if (_variants.ByHand && lane.InDoubt && !state.Seen.HasFlag(Seen.Heuristic))
        {
            steps.Add((new NodeStep(NodeStepKind.ByHand, 0), When.Fault));
            steps.Add((new NodeStep(NodeStepKind.ByHand, 1), When.Fault));
        }
    }

    private void AddServerSteps(NodeState state, List<(NodeStep Step, When When)> steps)
    {
        if (state.FromServer.Count > 0)
        {
            steps.Add((new NodeStep(NodeStepKind.Answer), _prompt));
        }

        if (state.ToServer.Count > 0)
        {
            steps.Add((new NodeStep(NodeStepKind.Vote, 0), _prompt));
            if (_variants.NoChange)
            {
                steps.Add((new NodeStep(NodeStepKind.Vote, 1), _prompt));
            }

            steps.Add((new NodeStep(NodeStepKind.Vote, 2), When.Fault));
        }

        bool matters = state.BranchNames == 0 || state.Branch != AtServer.None
            || state.ToServer.Count + state.FromServer.Count > 0;
        if (state.Server != ServerLink.Connected)
        {
            NodeStepKind next = state.Server == ServerLink.Broken ? NodeStepKind.SessionDown : NodeStepKind.ServerBack;
            steps.Add((new NodeStep(next), When.Always));
        }
        else if (matters)
        {
            steps.Add((new NodeStep(NodeStepKind.ServerDies), When.Fault));
        }
    }

    private void AddClientSteps(NodeState state, List<(NodeStep Step, When When)> steps)
    {
        if (_node == 0)
        {
            foreach (ClientAct act in ClientModel.ActsOf(_cast, state))
            {
                steps.Add((new NodeStep(NodeStepKind.Client, (int)act),
                    ClientModel.IsFault(state, act) ? When.Fault
                        : act == ClientAct.Acknowledge ? _prompt : When.Always));
            }
        }
    }

    // V1, V2: nobody in doubt, nothing promised, nothing owed, and a log that only holds what nobody acknowledged.
    private bool IsClean(NodeState state, LaneFacts lane)
    {
        if (lane.Live > 0 || state.Forcing || state.Gate.Count + state.ToServer.Count + state.FromServer.Count > 0
            || lane.Deadlines.Length > 0 || state.Connecting.Count > 0 || state.Server != ServerLink.Connected
            || state.Branch is AtServer.Begun or AtServer.Prepared
            || (state.Branch != AtServer.None
                && (state.Seen & (Seen.ClientLeft | Seen.EarlyAcknowledgement)) == 0)
            || state.Client is not (ClientPhase.Idle or ClientPhase.Finished))
        {
            return false;
        }

        NodeState forced = state.Clone();
        DiskModel.Keep(_cast, forced, forced.Written.Count);
        return forced.Durable.TrueForAll(r => IsLeftOver(state, _cast.Records[r]));
    }

    private static bool IsLeftOver(NodeState state, LogContent record) => record switch
    {
        LogCommit { Branch: null } => state.Seen.HasFlag(Seen.ClientLeft),
        OnePhaseServer or OutcomeHorizon or LogDamage => true,
        _ => false,
    };
}
