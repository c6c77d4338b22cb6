using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>Classes of tests that run in a process of Windows: its own, and those of other groups.</summary>
[Collection(nameof(Wine))]
[Trait("Category", "Long")]
public sealed class InsideTests(Wine wine)
{
    private static string Storage => Wine.OnWindows(Published.StorageTests);

    [Fact]
    public Task Pipes_access_lists_and_names_hold() =>
        PassAsync("tests", ["PipeTests", "AccessListTests", "FileServerTests"]);

    /// <summary>Wine has no links and no FIFOs, and renames nothing over an open file.</summary>
    [Fact]
    public Task The_operating_system_keeps_the_same_promises() => PassAsync(
        Storage, ["DiskTests", "FolderTests", "OsLockTests", "FileNameTests"],
        "No_symbolic_link", "Opening_a_FIFO", "A_small_file_is_replaced_whole_while");

    [Fact]
    public Task The_log_keeps_its_records_through_kills() =>
        PassAsync(Storage, ["OpenAndAppendTests", "KillTests", "HighWaterMarkTests"]);

    [Fact]
    public Task The_file_Server_is_killed_at_every_point_and_does_all_or_nothing() =>
        PassAsync(Storage, ["BranchTests", "CrashTests"]);

    /// <param name="suite">The first argument of tests/Programs/WindowsApp.</param>
    /// <param name="classes">The classes to run.</param>
    /// <param name="leftOut">The beginnings of the names of tests that are left out.</param>
    private async Task PassAsync(string suite, string[] classes, params string[] leftOut)
    {
        using Running tests = wine.Start(
        [
            "Ccr.WindowsApp", suite, "-noColor", .. classes.SelectMany(name => new[] { "-class", $"*.{name}" }),
            .. leftOut.SelectMany(name => new[] { "-method-", $"*.{name}*" }),
        ]);
        Assert.Matches(
            @"Total: \d\d+, Errors: 0, Failed: 0, Skipped: 0,", await tests.EndsAsync(limitMs: 4 * Running.LimitMs));
    }
}
