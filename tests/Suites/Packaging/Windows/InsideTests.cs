using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>Classes of tests that run in a process of Windows: its own, and those of other groups.</summary>
[Collection(nameof(Wine))]
[Trait("Category", "Long")]
public sealed class InsideTests(Wine wine)
{
    [Fact]
    public Task Pipes_access_lists_and_names_hold() =>
        PassAsync(Published.App + "/Ccr.WindowsApp.dll", "PipeTests", "AccessListTests", "FileServerTests");

    /// <summary>Wine has no links and no FIFOs, and renames nothing over an open file.</summary>
    [Fact]
    public Task The_operating_system_keeps_the_same_promises() => PassAsync(
        Published.StorageTests, "DiskTests", "FolderTests", "OsLockTests", "FileNameTests",
        "-No_symbolic_link", "-Opening_a_FIFO", "-A_small_file_is_replaced_whole_while");

    [Fact]
    public Task The_log_keeps_its_records_through_kills() => PassAsync(
        Published.StorageTests, "OpenAndAppendTests", "KillTests", "HighWaterMarkTests");

    [Fact]
    public Task The_file_Server_is_killed_at_every_point_and_does_all_or_nothing() =>
        PassAsync(Published.StorageTests, "BranchTests", "CrashTests");

    private async Task PassAsync(string library, params string[] names)
    {
        using Running tests = wine.Start(["Ccr.WindowsApp", "tests", Wine.OnWindows(library), .. names]);
        Assert.Matches(@"\d\d+ passed, 0 failed", await tests.EndsAsync(limitMs: 4 * Running.LimitMs));
    }
}
