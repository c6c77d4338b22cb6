using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The problems of transactions, whether a manager has listed them or they were read from a store.</summary>
internal static class TransactionProblems
{
    /// <param name="findings">Gets the problems and readings.</param>
    /// <param name="held">The transactions that are in doubt, damaged or quarantined.</param>
    /// <param name="stuck">The transactions that have waited too long for another participant.</param>
    public static void AddTransactions(
        this HealthFindings findings, IReadOnlyList<ActionStatus> held, IReadOnlyList<ActionStatus> stuck)
    {
        ActionStatus[] inDoubt = Select(held, IsInDoubt), damaged = Select(held, one => one.Damages.Count > 0);
        ActionStatus[] quarantined = Select(held, one => one.State == WirePhrases.HeldState);
        ActionStatus[] unconfirmed = Select(stuck, one => one.Outcome != Outcome.InDoubt);
        findings.Read(ReadingNames.InDoubt, "", inDoubt.Length);
        findings.Read(ReadingNames.Unconfirmed, "", unconfirmed.Length);
        findings.Read(ReadingNames.Damaged, "", damaged.Length);
        findings.Read(ReadingNames.Quarantined, "", quarantined.Length);
        if ((inDoubt is [var oldest, ..] ? oldest.AgeMs : 0) is >= 0 and long ageMs)
        {
            findings.Read(ReadingNames.InDoubtAgeMs, "", ageMs);
        }

        Add(ProblemTable.InDoubt, Select(stuck, IsInDoubt), findings.Ccrctl("list --held"), one =>
            $"is in doubt and holds its locks: {Name(one)} waits for the decision of "
            + $"{one.Superior?.Value ?? "its Server"}. {one.Note}");
        Add(ProblemTable.Unconfirmed, unconfirmed, findings.Ccrctl("list"), one =>
            $"is not finished at all participants: {Name(one)}. {one.Note}");
        Add(ProblemTable.HeuristicDamage, damaged, findings.Ccrctl("list --held"), one =>
            $"has heuristic damage: {one.Action} may have another outcome at {one.Damages[0].Node}. "
            + one.Damages[0].Text);
        Add(ProblemTable.Quarantined, quarantined, findings.Ccrctl("list --held"), one =>
            $"is quarantined and holds its locks: {one.Action} has caused an internal error.");

        void Add(ProblemRow row, ActionStatus[] all, string command, Func<ActionStatus, string> why)
        {
            if (all is [var first, ..])
            {
                string cause = $"A transaction {why(first)}".TrimEnd()
                    + (all.Length > 1 ? $" It is the oldest of {all.Length}." : "");
                findings.Add(row.Of("", cause, command, first.AgeMs) with { Count = all.Length });
            }
        }
    }

    /// <summary>Reports branches that have been prepared for too long.</summary>
    /// <param name="findings">Gets the problem.</param>
    /// <param name="row">Prepared branches of a running manager, or orphaned ones.</param>
    /// <param name="database">The database that has the branches.</param>
    /// <param name="old">The branches, each with its age and a sentence about its likely cause.</param>
    public static void AddBranches(
        this HealthFindings findings, ProblemRow row, string database,
        IReadOnlyList<(string Name, long AgeMs, string Why)> old)
    {
        if (old.Count == 0)
        {
            return;
        }

        (string name, long ageMs, string why) = old.MaxBy(one => one.AgeMs);
        string cause = $"A branch has been prepared in the database {database} for {HealthLimits.Age(ageMs)} or more, "
            + $"and holds its locks: {name}. {why}" + (old.Count > 1 ? $" It is the oldest of {old.Count}." : "");
        string command = findings.Ccrctl($"orphans --database {ShellWord.Quoted(database)}");
        findings.Add(row.Of(database, cause, command, ageMs) with { Count = old.Count });
    }

    private static bool IsInDoubt(ActionStatus action) =>
        action is { Outcome: Outcome.InDoubt, State: not (WirePhrases.HeldState or WirePhrases.DamagedState) };

    private static ActionStatus[] Select(IReadOnlyList<ActionStatus> all, Func<ActionStatus, bool> condition) =>
        all.Count == 0
            ? []
            : [.. all.Where(condition).OrderByDescending(one => one.AgeMs).DistinctBy(one => one.Action)];

    private static string Name(ActionStatus action) =>
        action.AgeMs < 0 ? $"{action.Action}" : $"{action.Action} ({HealthLimits.Age(action.AgeMs)} old)";
}
