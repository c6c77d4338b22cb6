using Ccr.Demo;

namespace Ccr.Artemis.Processes;

/// <summary>Debian's own kernel is older than most, and can restrict user namespaces.</summary>
[Trait("Category", "Long")]
[Needs("qemu-system-x86_64 busybox cpio")]
public sealed class KernelTests
{
    [Fact]
    public async Task Programs_are_checkpointed_and_restarted_in_a_virtual_machine()
    {
        string log = Path.Combine(ThisBuild.Artifacts, "guest.log");
        File.Delete(log);
        using ServiceProcess guest = ServiceProcess.Start([ThisBuild.RepositoryRoot + "eng/guest.sh"], null, log);

        await guest.Exited;

        Assert.Matches(@"(?m)^[1-9]\d* passed, 0 failed$", await File.ReadAllTextAsync(log));
    }
}
