using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>
/// What a Server's report means: every cell of the table against a second transcription, and then at a real lane.
/// </summary>
public sealed class ReportTableTests
{
    private const string Standings =
        "Held Deciding Enlisted Open Confirmed Over Committed Acknowledged MayBegin Unknown";

    /// <summary>Every pair but one: whoever answers to the order to decide alone has ended the branch.</summary>
    public static TheoryData<string, string> Pairs
    {
        get
        {
            TheoryData<string, string> pairs = [];
            foreach (string standing in Standings.Split(' '))
            {
                foreach (string report in Enum.GetNames<Report>())
                {
                    if ((standing, report) != (nameof(Situation.Deciding), nameof(Report.Outdated)))
                    {
                        pairs.Add(standing, report);
                    }
                }
            }

            return pairs;
        }
    }

    /// <summary>"=" is nothing; N not mine, T tell the branch, C commit, R roll back, K keep the outcome.</summary>
    [Theory]
    [InlineData(nameof(Report.Outdated), "= = = = = = = = = =")]
    [InlineData(nameof(Report.PromisedElsewhere), "= N N N N N N N N N")]
    [InlineData(nameof(Report.Ready), "= = T = C R C C R R")]
    [InlineData(nameof(Report.Scanned), "= = T = C R C = = R")]
    [InlineData(nameof(Report.DecidedAlone), "= T K K K K K K K K")]
    public void TheRowIsThatOfTheRules(string report, string row)
    {
        IEnumerable<string> cells = Standings.Split(' ').Select(standing => Cell(standing, report).Answer switch
        {
            ReportAnswer.Drop => "=",
            ReportAnswer answer => answer.ToString()[..1],
        });
        Assert.Equal(row, string.Join(' ', cells));
    }

    [Fact]
    public void EveryStandingAndEveryReportIsHere()
    {
        Assert.Equal(Enum.GetNames<Situation>(), Standings.Split(' '));
        Assert.Equal(Enum.GetNames<Report>().Length, GetType().GetMethod(nameof(TheRowIsThatOfTheRules))!
            .CustomAttributes.Count(a => a.AttributeType == typeof(InlineDataAttribute)));
    }

    [Theory]
    [MemberData(nameof(Pairs))]
    public void ALaneDoesWhatTheCellSays(string standing, string report)
    {
        Reporter reporter = new(Enum.Parse<Situation>(standing));
        IReadOnlyList<BranchMessage> orders = reporter.Send(Enum.Parse<Report>(report));
        string expected = Cell(standing, report).Answer switch
        {
            ReportAnswer.NotMine => nameof(NotMine),
            ReportAnswer.Commit => nameof(Commit),
            ReportAnswer.Tell when standing == nameof(Situation.Enlisted) => nameof(Commit), // repeated by the branch
            ReportAnswer.RollBack => nameof(RollbackBranch),
            _ => "",
        };
        Assert.Equal(expected, string.Join(' ', orders.Select(o => o.GetType().Name)));
        if (report == nameof(Report.DecidedAlone) && standing != nameof(Situation.Held))
        {
            Assert.NotNull(reporter.Kept);
        }
    }

    private static ReportCell Cell(string standing, string report) =>
        ReportTable.CellOf(Enum.Parse<Situation>(standing), Enum.Parse<Report>(report));

    /// <summary>Brings one branch of tokyo to a standing, and reports it in a new session of its Server.</summary>
    private sealed class Reporter
    {
        private readonly Cluster _cluster = new(null, "tokyo", "osaka");
        private readonly List<SessionMessage> _received = [];
        private readonly Situation _standing;
        private readonly AtomicActionId _action;
        private readonly BranchId _branch;
        private string _server = "tokyo.files";

        internal Reporter(Situation standing)
        {
            _standing = standing;
            (_action, BranchId? branch) = Make();
            _branch = branch ?? new BranchId(AeTitle.Of(Tokyo.Name), Suffix.OfOctets("x"u8));
        }

        internal EndedAction? Kept => Tokyo.Lane.Ended.Find(_action);

        private Node Tokyo => _cluster["tokyo"];

        private FakeServer Files => Tokyo.Servers[0];

        internal IReadOnlyList<BranchMessage> Send(Report report)
        {
            SessionId session = Tokyo.NewSession(_received.Add);
            Tokyo.Input(new ServerUp(session, _server, 9, [], IsDatabase: report == Report.Scanned));
            if (report == Report.Outdated)
            {
                Tokyo.FromSession(session, new Done(_server, _action, _branch, DoneOutcome.RolledBack, ""));
            }
            else if (_standing == Situation.Enlisted)
            {
                // With its registration it was told already: what counts is a later scan.
                Tokyo.FromSession(session, new Found(_server, [], true));
            }

            _cluster.Run();
            _received.Clear();
            ManagerIdentity promised =
                report == Report.PromisedElsewhere ? _cluster["osaka"].Self : Tokyo.Self;
            FoundState state = report == Report.DecidedAlone ? FoundState.Committed : FoundState.Ready;
            Tokyo.FromSession(session, new Found(_server, [new FoundBranch(_action, _branch, promised, state)], false));
            _cluster.Run();
            return [.. _received.OfType<BranchMessage>().Where(m => m.Branch.Equals(_branch))];
        }

        private (AtomicActionId Action, BranchId? Branch) Make()
        {
            switch (_standing)
            {
                case Situation.Unknown:
                    return (_cluster.NextAction(Tokyo), null);
                case Situation.MayBegin:
                    return (new FakeOwner(_cluster, Tokyo).Action, null);
                case Situation.Enlisted:
                    return Enlist();
                case Situation.Deciding:
                    Files.Silent = order => order is CommitOnePhase;
                    return Close("tokyo.files");
                case Situation.Open:
                    _cluster["osaka"].Servers[0].Silent = order => order is Prepare;
                    return Close("tokyo.files", "osaka.files");
                case Situation.Confirmed or Situation.Over or Situation.Held:
                    _cluster.Drop = (_, message) => message is Data { Apdu: CommitRi };
                    Files.Vote = _ => _standing == Situation.Over ? null : true;
                    break;
            }

            (AtomicActionId action, BranchId branch) = Close("tokyo.files", "osaka.files");
            if (_standing == Situation.Held)
            {
                Tokyo.Held.Add(action);
                Tokyo.Crash();
                Tokyo.Start();
            }
            else if (_standing == Situation.Acknowledged)
            {
                new FakeClient(Tokyo).Send(new Acknowledge([action]));
            }

            _cluster.Run();
            return (action, branch);
        }

        /// <summary>Decided, and not carried out: its owner has gone, and the database cannot be reached.</summary>
        private (AtomicActionId, BranchId) Enlist()
        {
            FakeDatabase orders = Tokyo.AddDatabase("orders");
            _server = orders.Name;
            orders.Silent = _ => true;
            FakeOwner owner = new(_cluster, Tokyo);
            owner.PrepareAt(orders);
            owner.Close();
            _cluster.Run();
            owner.Leave();
            _cluster.Run();
            return (owner.Action, owner.Branches[0].Branch.Branch);
        }

        private (AtomicActionId, BranchId) Close(params string[] servers)
        {
            FakeClient client = new(Tokyo);
            client.Open(servers);
            _cluster.Run();
            client.Close();
            _cluster.Run();
            return (client.Action, Files.Orders.OfType<Begin>().Single().Branch);
        }
    }
}
