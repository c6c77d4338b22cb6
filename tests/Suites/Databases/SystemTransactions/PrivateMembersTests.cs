using System.Reflection;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <summary>No fallback for private members is silent.</summary>
public sealed class PrivateMembersTests
{
    private static readonly Assembly Driver = typeof(NpgsqlConnection).Assembly;
    private static readonly RuntimeEnlistments? Tested = RuntimeEnlistments.TryMake(Environment.Version.Major);

    [Fact]
    public void A_tested_runtime_and_this_driver_need_no_line() => Assert.Empty(Lines(Tested, Driver));

    [Fact]
    public void Another_runtime_is_logged() => Assert.Contains(
        "not in parallel", Assert.Single(Lines(RuntimeEnlistments.TryMake(tested: 0), Driver)));

    [Fact]
    public void A_runtime_without_the_members_is_logged() =>
        Assert.Contains($".NET {Environment.Version}", Assert.Single(Lines(null, Driver)));

    [Fact]
    public void A_driver_without_the_members_is_logged() =>
        Assert.Contains("keeps its locks", Assert.Single(Lines(Tested, typeof(PrivateMembersTests).Assembly)));

    private static List<string> Lines(RuntimeEnlistments? runtime, Assembly driver)
    {
        List<string> lines = [];
        PrivateMembers.Report(lines.Add, lines.Add, runtime, driver);
        return lines;
    }
}
