using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Runtime.Tests;

/// <summary>When failed transactions are a problem, and what is remembered.</summary>
public sealed class TransactionJournalTests
{
    private readonly Clock _clock = new();
    private readonly TransactionJournal _journal;

    public TransactionJournalTests() => _journal = new TransactionJournal(_clock);

    /// <summary>Each letter is a transaction: committed, failed, or rolled back as the program asked.</summary>
    [Theory]
    [InlineData("ffff", 1, HealthLevel.Ok)]
    [InlineData("fffff", 1, HealthLevel.Critical)]
    [InlineData("fffffc", 1, HealthLevel.Warning)]
    [InlineData("aaaaaaaa", 1, HealthLevel.Ok)]
    [InlineData("fcccfcccfcccfcccfccc", 0, HealthLevel.Warning)]
    [InlineData("fcccfcccfcccfcccfcccc", 0, HealthLevel.Ok)]
    [InlineData("fffff", 31, HealthLevel.Critical)]
    [InlineData("ffcffff", 31, HealthLevel.Ok)]
    [InlineData("ffffffff", 240, HealthLevel.Ok)]
    internal void Failures_are_a_problem_when_they_are_many_or_in_a_row(string outcomes, int pause, HealthLevel level)
    {
        foreach (char outcome in outcomes)
        {
            _clock.Seconds += pause;
            End(outcome);
        }

        Assert.Equal(level, Report().Level);
        _clock.Seconds += 45;
        Assert.Empty(Report().Problems);
    }

    [Theory]
    [InlineData(true, HealthLevel.Ok)]
    [InlineData(false, HealthLevel.Critical)]
    internal void Violated_constraints_are_no_problem_while_other_transactions_commit(bool commits, HealthLevel level)
    {
        End(commits ? 'c' : 'a');
        for (int i = 0; i < 10; i++)
        {
            TransactionWatch watch = _journal.Begin(null);
            watch.Note("orders", new Npgsql.PostgresException("duplicate key", "ERROR", "ERROR", "23505"));
            watch.End(CcrOutcome.RolledBack(new Refusal(RefusalCode.Asked, "")));
        }

        Assert.Equal((level, 10), (Report().Level, _journal.Failures.Length));
    }

    [Fact]
    public void The_most_frequent_reason_is_named_unless_its_cause_is_reported()
    {
        foreach (string database in (string[])["orders", "stock", "stock", "stock", "orders"])
        {
            End('f', database);
        }

        HealthProblem problem = Assert.Single(Report().Problems);
        Assert.Equal(("transactions-failing", "stock"), (problem.Kind, problem.Subject));
        Assert.Contains("stock is full", problem.Cause);
        HealthProblem down = new(ProblemKinds.DatabaseUnreachable, HealthLevel.Critical, "stock", "", "");
        Assert.Equal(down.Kind, Assert.Single(Report(down).Problems).Kind);
        Assert.Equal(2, Report(down with { Subject = "orders" }).Problems.Count);
    }

    [Fact]
    public void A_refusal_names_its_database_once()
    {
        for (int i = 0; i < 5; i++)
        {
            _journal.Begin(null).End(CcrOutcome.RolledBack(new(RefusalCode.Deadlock, "stock: PostgreSQL refused it.")));
        }

        Assert.EndsWith("reason is at stock: PostgreSQL refused it.", Assert.Single(Report().Problems).Cause);
    }

    [Fact]
    public void Memory_is_bounded()
    {
        ProblemHistory history = new(_clock);
        for (int i = 0; i < 20_000; i++)
        {
            _journal.Begin(null);
            End('f', $"d{i}");
            history.Observe([new(ProblemKinds.PeerUnreachable, HealthLevel.Warning, $"n{i}", "", "")], _ => true);
        }

        Assert.Equal((10_000, 50, 20), (_journal.Open.Length, _journal.Failures.Length, history.Ended.Length));
        Assert.Equal(("d19999", "n19998"), (_journal.Failures[0].Reason.Subject, history.Ended[0].Problem.Subject));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(5, 1)]
    public void A_cancellation_is_a_failure_only_in_a_slow_transaction(int seconds, int failures)
    {
        TransactionWatch watch = _journal.Begin(null);
        _clock.Seconds += seconds;
        watch.Note("stock", new OperationCanceledException("Query was cancelled"));
        watch.NoteFailedSession("stock");

        watch.End(CcrOutcome.RolledBack(new(RefusalCode.Asked, "")));

        Assert.Equal(Enumerable.Repeat("stock", failures), _journal.Failures.Select(one => one.Reason.Subject));
    }

    private void End(char outcome, string database = "stock")
    {
        TransactionWatch watch = _journal.Begin(null);
        if (outcome == 'f')
        {
            watch.Note(database, new IOException($"{database} is full"));
        }

        watch.End(outcome == 'c' ? CcrOutcome.Committed([]) : CcrOutcome.RolledBack(new(RefusalCode.Asked, "")));
    }

    private NodeHealth Report(params HealthProblem[] others)
    {
        HealthFindings findings = new("shop-r1", null);
        _journal.Check(findings);
        Array.ForEach(others, findings.Add);
        return findings.ToReport();
    }

    private sealed class Clock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
