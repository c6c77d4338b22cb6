using Ccr.Artemis.Processes.Support;
using Ccr.Client;

namespace Ccr.Artemis.Processes;

/// <summary>
/// What containers and distributions forbid: a program is right there too, or it is not started, and the reason names
/// the setting. The profiles are those of Artemis.Programs/confined.c.
/// </summary>
[Trait("Category", "Long")]
public sealed class ContainerTests
{
    private const string Engines = "--security-opt seccomp=unconfined";
    private const string Ordinary =
        "exec setpriv --reuid 65534 --regid 65534 --clear-groups --bounding-set -all --inh-caps -all";

    private const string DenyWriteExecute = "python3 -c 'import ctypes, os, sys; PR_SET_MDWE = 65; "
        + "ctypes.CDLL(None).prctl(PR_SET_MDWE, 1, 0, 0, 0); os.execv(sys.argv[1], sys.argv[1:])'";

    private static readonly string Confined =
        Path.Combine(AppContext.BaseDirectory, "programs", "confined");

    private static readonly string Filtered = Path.Combine(AppContext.BaseDirectory, "programs", "filtered");

    /// <summary>
    /// The parts of /proc that engines hide, each by a mount over it; a limit of user namespaces belongs to one.
    /// </summary>
    [Theory]
    [InlineData("'{confined}' docker", Engines)]
    [InlineData("'{confined}' podman", Engines)]
    [InlineData("unshare --mount sh -c 'mount --bind /dev/null /proc/interrupts && {ordinary} \"$@\"' sh", Engines)]
    [InlineData(
        "unshare --user --map-root-user sh -c 'echo 0 > /proc/sys/user/max_user_namespaces && exec setpriv "
            + "--bounding-set -all --inh-caps -all \"$@\"' sh",
        "sudo sysctl -w user.max_user_namespaces=")]
    public Task A_program_that_could_not_be_restarted_is_not_started(string place, string setting) =>
        IsNotStartedAsync(place, "", setting);

    [Theory]
    [InlineData("'{filtered}' fail 438 0", "SystemCallFilter=pidfd_getfd\n")]
    [InlineData("'{filtered}' kill 438 0 '{filtered}' kill 165 0", "SystemCallFilter=mount pidfd_getfd\n")]
    [InlineData("'{filtered}' fail 41 16", "RestrictAddressFamilies=AF_NETLINK\n")]
    [InlineData("'{filtered}' fail 272 0x80", "(time). In a systemd unit, set RestrictNamespaces=no")]
    [InlineData("'{filtered}' fail 135 0", "LockPersonality=no")]
    [InlineData("prlimit --nofile=1024", "LimitNOFILE")]
    [InlineData("prlimit --as=8000000000", "LimitAS")]
    public Task A_units_setting_that_would_stop_responses_is_named(string place, string setting) => IsNotStartedAsync(
        place.Replace("{filtered}", Filtered, StringComparison.Ordinal), "--network own", setting);

    [Theory]
    [InlineData("\"$0\" kill 203 0", 69, "SystemCallFilter=~@resources")]
    [InlineData("\"$0\" fail 144 0", 69, "SystemCallFilter=~@resources")]
    [InlineData(DenyWriteExecute, 69, "MemoryDenyWriteExecute")]
    [InlineData("\"$0\" kill 438 0", 0, "^$")]
    public async Task A_setting_that_would_kill_the_runtime_is_named(string place, int exitCode, string setting)
    {
        string managed = Path.ChangeExtension(typeof(JacketFiles).Assembly.Location, null);
        string[] arguments = ["-c", $"{place} \"$@\"", Filtered, JacketFiles.Launcher, "check-runtime", managed];
        ProcessResult check = await new TestCommand(["sh", .. arguments]) { Pipes = Pipes.Error }.RunAsync(exitCode);

        Assert.Matches(setting, check.Error);
    }

    [Fact]
    public Task Root_without_the_capability_for_a_restart_is_rejected()
    {
        Prerequisites.Require(Prerequisites.Root);
        return IsNotStartedAsync("setpriv --bounding-set -sys_time --inh-caps -all", "", "ProtectClock");
    }

    /// <summary>As with PrivateDevices: standard input is not the node that the program sees as /dev/null.</summary>
    [Fact]
    public async Task A_private_dev_null_is_checkpointed()
    {
        Prerequisites.Require(Prerequisites.Root);
        using Work work = new();
        await using Jacketed program = await Jacketed.ServeAsync(work.Folder);
        program.Wrapper =
        [
            "unshare", "--mount", "sh", "-ec",
            "exec < /dev/null; mkdir -p dev; mount -t tmpfs dev dev; mknod -m 666 dev/null c 1 3; "
            + "mount --bind dev/null /dev/null; exec \"$@\"", "sh",
        ];
        program.Launch("-- sleep 600");
        await program.ArrivedAsync();

        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();

        Assert.Equal("/dev/null", ProcFiles.Link($"/proc/{program.Pid}/fd/0"));
    }

    private static async Task IsNotStartedAsync(string place, string options, string setting)
    {
        if (place.Contains("{ordinary}", StringComparison.Ordinal))
        {
            Prerequisites.Require(Prerequisites.Root); // to hide parts of /proc
        }

        using Work work = new();
        string socket = Path.Combine(work.Folder, "socket");
        string command = place.Replace("{confined}", Confined, StringComparison.Ordinal)
            .Replace("{ordinary}", Ordinary, StringComparison.Ordinal)
            + $" '{JacketFiles.Launcher}' run --socket {socket} --member p --library '{JacketFiles.Library}' "
            + $"{options} -- touch started";
        TestCommand shell = new("/bin/sh", "-c", command) { Directory = work.Folder, Pipes = Pipes.Error };
        ProcessResult refused = await (shell with { Limit = TimeSpan.FromSeconds(30) }).RunAsync(expected: 69);
        Assert.Contains(setting, refused.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(work.Folder, "started")));
    }
}
