using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A restart puts all processes into one control group, which may be another than before.</summary>
[Trait("Category", "Long")]
[Needs("root")]
public sealed class ControlGroupTests
{
    [Fact]
    public async Task A_control_group_counts_only_if_process_1_is_in_another()
    {
        string root = File.ReadLines("/proc/self/mounts").Select(line => line.Split(' '))
            .FirstOrDefault(mount => mount[2] == "cgroup2" && mount[3].StartsWith("rw", StringComparison.Ordinal))?[1]
            ?? throw new MissingPrerequisiteException("a writable cgroup2", "run the tests outside a container");
        string own = File.ReadLines("/proc/self/cgroup").Single(line => line is ['0', ':', ':', ..])[3..];
        DirectoryInfo inner = Directory.CreateDirectory($"{root}{own}/ccr-{Guid.NewGuid():N}");
        void Move(int? pid) => File.WriteAllText(Path.Combine(inner.FullName, "cgroup.procs"), $"{pid}");
        try
        {
            await using Scripted script = new();
            await script.StartAsync("pass");

            Move(script.Program.Pid);
            Assert.Contains("control group", $"{await script.Program.CheckpointAsync()}", StringComparison.Ordinal);

            Move(script.Program.Folder.Init);
            await script.RestartFromNowAsync();
            Assert.Equal("1", await script.AskAsync("1"));
        }
        finally
        {
            await Until.TrueAsync(() => Libc.rmdir(inner.FullName) == 0, "the control group is empty");
        }
    }
}
