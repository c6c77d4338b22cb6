using System.Reflection;

namespace Ccr.CcrManager.Tests;

/// <summary>Exit codes and alerts rely on the levels of problems.</summary>
public sealed class ProblemTableTests
{
    private static readonly Dictionary<string, ProblemRow> Rows = typeof(ProblemTable)
        .GetFields(BindingFlags.Public | BindingFlags.Static)
        .ToDictionary(field => field.Name, field => (ProblemRow)field.GetValue(null)!);

    [Fact]
    public void Every_kind_has_a_row_of_its_name() => Assert.All(
        typeof(ProblemKinds).GetFields().Where(field => field.IsLiteral),
        kind => Assert.Equal(kind.GetValue(null), Rows[kind.Name].Kind));

    [Theory]
    [InlineData(
        59_999,
        "AllTransactionsFailing CertificateEndsThisWeek DatabaseUnreachable DiskFull HeuristicDamage LogFull "
        + "ManagerFailed Quarantined ServerLost StoreNeedsOperator StoreUnreachable TakeoverFailed", -1)]
    [InlineData(60_000, "Blocker ForeignBranches InDoubt OrphanedBranches PreparedBranches Unconfirmed", 59_999)]
    [InlineData(600_000, "ConsumerWaiting OutboxBacklog", 599_999)]
    public void The_rows_become_critical_at_their_released_ages(long ageMs, string names, long earlierMs) =>
        Assert.Equal(
            names.Split(' '),
            CriticalAt(ageMs).Except(earlierMs < 0 ? [] : CriticalAt(earlierMs)).Order(StringComparer.Ordinal));

    private static IEnumerable<string> CriticalAt(long ageMs) =>
        Rows.Where(row => row.Value.Of("", "", "", ageMs).Level == HealthLevel.Critical).Select(row => row.Key);
}
