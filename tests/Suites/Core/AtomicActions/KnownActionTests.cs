using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>
/// Whatever is asked about an action that is not live, the answer follows from the same knowledge (SEM-1, 3, 5, 9, 16).
/// </summary>
public sealed class KnownActionTests
{
    /// <summary>What is known, and the answers to TransClose, TransRollback, AskOutcome and Enlist.</summary>
    public static TheoryData<string, string> Answers => new()
    {
        { "held", "Held | Held | Held | nothing" },
        { "committed", "DoneCommit | WrongState | Committed | UnknownAction" },
        { "rolled back", "RolledBack | RolledBack | RolledBack | RolledBack" },
        { "opened elsewhere", "NotPermitted | NotPermitted | NotMine | UnknownAction" },
        { "leased", "NotPermitted | NotPermitted | Active | UnknownAction" },
        { "acknowledged", "OutcomeForgotten | OutcomeForgotten | Forgotten | UnknownAction" },
        { "not reported", "RetryLater | RetryLater | RetryLater | UnknownAction" },
        { "forgotten", "OutcomeForgotten | OutcomeForgotten | Forgotten | UnknownAction" },
        { "presumed", "UnknownAction | UnknownAction | RolledBack | RolledBack" },
    };

    [Theory]
    [MemberData(nameof(Answers))]
    public void EveryQuestionIsAnsweredFromTheSameKnowledge(string known, string answers)
    {
        Cluster cluster = new(new LaneOptions { OutcomeRetentionMs = 60_000 }, "tokyo", "osaka");
        AtomicActionId action = Make(cluster, known);
        ApplicationBranch branch = new(
            "tokyo.files", new BranchId(AeTitle.Of(cluster["tokyo"].Name), Suffix.OfOctets("x"u8)), "");
        SessionMessage[] questions =
        [
            new TransClose(1, action, CloseAnswer.Done), new TransRollback(1, action), new AskOutcome(1, action),
            new Enlist(action, null, 0, [branch]),
        ];
        Assert.Equal(answers, string.Join(" | ", questions.Select(q => Answer(cluster, q))));
    }

    [Fact]
    public void AnActionOfThisStartIsPresumedThoughAServerHasNotReported()
    {
        // It can only know outcomes of earlier starts; and an owner has to hear that it may not go on.
        Cluster cluster = new(null, "tokyo", "osaka");
        Make(cluster, "not reported");
        AtomicActionId late = cluster.NextAction(cluster["tokyo"]);
        Assert.Equal("UnknownAction", Answer(cluster, new TransClose(1, late, CloseAnswer.Done)));
        Assert.Equal("RolledBack", Answer(cluster, new Enlist(late, null, 0, [])));
    }

    private static string Answer(Cluster cluster, SessionMessage question)
    {
        FakeClient client = new(cluster["tokyo"]);
        client.Send(question);
        cluster.Run();
        return client.Received.SingleOrDefault() switch
        {
            null => "nothing",
            RequestRefused refused => refused.Refusal.Code.ToString(),
            OutcomeIs told => told.Outcome.ToString(),
            { } other => other.GetType().Name,
        };
    }

    private static AtomicActionId Make(Cluster cluster, string known)
    {
        Node tokyo = cluster["tokyo"];
        switch (known)
        {
            case "presumed":
                return cluster.NextAction(tokyo);
            case "leased":
                return new FakeOwner(cluster, tokyo).Action;
            case "opened elsewhere":
                return Open(cluster, cluster["osaka"], "tokyo.files").Action; // and tokyo has a branch of it
            case "rolled back":
                FakeClient undone = Open(cluster, tokyo, "tokyo.files");
                undone.Rollback();
                cluster.Run();
                return undone.Action;
            case "held":
                FakeClient held = Open(cluster, tokyo, "tokyo.files", "osaka.files");
                tokyo.Held.Add(held.Action);
                tokyo.Crash();
                tokyo.Start();
                cluster.Run();
                return held.Action;
        }

        FakeClient client = Open(cluster, tokyo, "tokyo.files");
        cluster.CrashBefore = (_, output) =>
            known == "not reported" && output is Contract.SendToSession { Message: DoneCommit };
        client.Close();
        cluster.Run();
        cluster.CrashBefore = (_, _) => false;
        if (known == "acknowledged")
        {
            client.Acknowledge();
        }
        else if (known == "forgotten")
        {
            cluster.Advance(61_000);
            Open(cluster, tokyo, "tokyo.files"); // what is past retention goes when the next is opened
        }
        else if (known == "not reported")
        {
            tokyo.Servers[0].Crash();
            tokyo.Start();
        }

        cluster.Run();
        return client.Action;
    }

    private static FakeClient Open(Cluster cluster, Node node, params string[] servers)
    {
        FakeClient client = new(node);
        client.Open(servers);
        cluster.Run();
        return client;
    }
}
