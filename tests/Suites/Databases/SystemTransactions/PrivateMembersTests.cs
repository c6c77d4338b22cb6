using System.Reflection;
using Ccr.Client;
using Ccr.EntityFrameworkCore;
using Ccr.Resources.Xa;
using Ccr.TestSupport;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <summary>No fallback for private members is silent.</summary>
public sealed class PrivateMembersTests
{
    private static readonly Assembly Driver = typeof(NpgsqlConnection).Assembly;
    private static readonly PrivateUse[] Uses =
        [CurrentScope.Use, .. PrivateMembers.Table, .. XaPrivateApi.Table, .. EfCorePrivateApi.Table];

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

    [Fact]
    public void Each_library_has_the_members_of_the_tables() =>
        Assert.Empty(Uses.SelectMany(use => use.MissingIn(Assembly.Load(use.Library))));

    [Fact]
    public void A_member_that_a_loaded_driver_lacks_is_logged()
    {
        List<string> warnings = [];
        PrivateUse renamed = new(Driver.GetName().Name!, "", "It is slower.", "Npgsql.NpgsqlConnection Renamed");

        PrivateUse.Report([renamed, renamed with { Library = "NotLoaded" }, .. Uses], warnings.Add, Assert.Fail);

        Assert.EndsWith($"{Driver.FullName}. It is slower. Update Ccr.", Assert.Single(warnings));
    }

    [Fact]
    public void The_manual_has_the_tables() => Assert.Equal(
        Uses.Select(use => $"| {use.Library} | {use.Purpose} | {use.Without} |"),
        File.ReadLines(Path.Combine(ThisBuild.RepositoryRoot, "src/Runtime/notes/hosting.md"))
            .SkipWhile(line => line != "| Library | What Ccr does | Without the members |").Skip(2)
            .TakeWhile(line => line.Length > 0));

    private static List<string> Lines(RuntimeEnlistments? runtime, Assembly driver)
    {
        List<string> lines = [];
        PrivateMembers.Report(lines.Add, lines.Add, runtime, driver);
        return lines;
    }
}
