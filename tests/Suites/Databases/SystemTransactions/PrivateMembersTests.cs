using System.Reflection;
using System.Reflection.Emit;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <summary>No fallback for private members is silent.</summary>
public sealed class PrivateMembersTests
{
    private const string Connection = "Npgsql.NpgsqlConnection, Npgsql";

    private static readonly Assembly Driver = typeof(NpgsqlConnection).Assembly;

    private static IEnumerable<LibraryUse> Rows => NameTable.Rows;

    [Fact]
    public void A_tested_runtime_needs_no_line() =>
        Assert.Empty(Lines(RuntimeEnlistments.TryMake(Environment.Version.Major)));

    [Fact]
    public void Another_runtime_is_logged() =>
        Assert.Contains("not in parallel", Assert.Single(Lines(RuntimeEnlistments.TryMake(tested: 0))));

    [Fact]
    public void A_runtime_without_the_members_is_logged() =>
        Assert.Contains($".NET {Environment.Version}", Assert.Single(Lines(null)));

    /// <summary>This suite does not have the other libraries.</summary>
    [Fact]
    public void Each_library_has_the_members_of_the_table() => Assert.All(
        Rows.Except([.. MessagingNames.Rows, ServiceNames.Http, ServiceNames.GrpcErrors, MySqlNames.OracleDriver]),
        use => Assert.Null(use.ProblemIn(Assembly.Load(use.Library))));

    [Fact]
    public void Each_row_has_one_library() => Assert.All(
        NameTable.Rows, use => Assert.All(use.Members, member => Assert.Equal(use.Library, member.Library)));

    [Fact]
    public void A_member_with_another_name_kind_or_signature_is_logged()
    {
        LibraryUse changed = new(false, "", "It is slower."), absent = new(true, "", "");
        changed.Property(Connection, "Renamed");
        changed.Property(Connection, "Close");
        changed.Property(Connection, "ProcessID", "Int64");
        changed.Method(Connection, "CloneWith", "String, Boolean");
        changed.Method(Connection, "OfLaterVersions").Since(Driver.GetName().Version!.Major + 1);
        absent.Type("Some.Type, NotLoaded");

        (LogLevel level, string warning) = Assert.Single(NameTable.Problems([changed, absent, .. Rows]));

        Assert.Equal(LogLevel.Warning, level);
        Assert.EndsWith(
            $"{Driver.FullName}: NpgsqlConnection.Renamed, NpgsqlConnection.Close, NpgsqlConnection.ProcessID, "
            + "NpgsqlConnection.CloneWith. It is slower. Update Ccr.",
            warning);
    }

    /// <summary>A program with only Ccr.Databases brings its own driver, so NuGet does not check that one.</summary>
    [Theory]
    [InlineData("Npgsql", "9.0.4.0", 10)]
    [InlineData("MySqlConnector", "2.0.0.0", 3)]
    public void An_older_driver_is_rejected(string name, string version, int needed)
    {
        Assembly older = AssemblyBuilder.DefineDynamicAssembly(
            new AssemblyName(name) { Version = new(version) }, AssemblyBuilderAccess.RunAndCollect);
        LibraryUse driver = name == "Npgsql" ? NpgsqlNames.Driver : MySqlNames.Driver;

        Assert.Equal(
            $"Ccr needs {name} {needed} or later, and this program has {version}. A database with this driver is "
            + $"rejected. Update {name}.",
            driver.ProblemIn(older));
    }

    [Fact]
    public void The_manual_has_the_table() => Assert.Equal(
        NameTable.Rows.GroupBy(
            use => $"{(use.IsGuarantee ? "guarantee" : "convenience")} | {use.Purpose} | {use.Without}",
            (text, uses) => $"| {string.Join(", ", uses.Select(use => use.Library))} | {text} |"),
        File.ReadLines(Path.Combine(ThisBuild.RepositoryRoot, "docs/dotnet/hosting.md"))
            .SkipWhile(line => line != "| Library | Serves a | What Ccr does | Without the members |").Skip(2)
            .TakeWhile(line => line.Length > 0));

    private static List<string> Lines(RuntimeEnlistments? runtime)
    {
        List<string> lines = [];
        PrivateMembers.Report(new LineLog(new DelegateLogger(lines.Add)), runtime);
        return lines;
    }
}
