using System.Text.RegularExpressions;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>No function that glibc has gained up to 2.41 bypasses a hook.</summary>
[Trait("Category", "Long")]
public sealed class NewGlibcTests
{
    private const string Setup = """
        libc = ctypes.CDLL(None); open("log", "w").close()
        def strings(*every): return (ctypes.c_char_p * (len(every) + 1))(*every)
        def start(function, *command):
            actions = ctypes.create_string_buffer(256); pidfd = ctypes.c_int()
            libc.posix_spawn_file_actions_addopen(actions, 1, b"log", os.O_WRONLY | os.O_APPEND, 0)
            assert libc[function](ctypes.byref(pidfd), command[0], actions, None, strings(*command), strings()) == 0
            return pidfd.value
        def status(pidfd): return os.waitid(os.P_PIDFD, pidfd, os.WEXITED).si_status
        """;

    private static readonly string[] NeedNoHook =
    [
        // They only compute, or use stdio.
        "__isoc23_.*", "stdc_.*", "(__)?(str|wcs)l(cat|cpy)(_chk)?", "c8rtomb", "mbrtoc8", "__memcmpeq",
        "_dl_find_object", "posix_spawnattr_[gs]etcgroup_np", "posix_spawn_file_actions_addtcsetpgrp_np",

        // They call getrandom, and have no state of their own.
        "arc4random.*",

        // A checkpoint asks the kernel for descriptors, signals and scheduling.
        "pidfd_(open|getfd|getpid|send_signal)", "process_mrelease", "sched_[gs]etattr",

        // Mounts are not part of a checkpoint, and mount has no hook either.
        "fs(config|mount|open|pick)", "mount_setattr", "move_mount", "open_tree",
    ];

    [Fact]
    public async Task Each_function_since_2_35_has_a_hook_or_needs_none()
    {
        string[][] libc = await FunctionsAsync(Path.Combine(await NewGlibc.DirectoryAsync(), "libc.so.6"));
        string[] added = [.. libc
            .Where(one => Version.TryParse(one[^1]["GLIBC_".Length..], out Version? since) && since.Minor >= 35)
            .Select(one => one[0])];
        IEnumerable<string> hooks = (await FunctionsAsync(JacketFiles.Library)).Select(one => one[0]);

        Assert.Contains("sched_setattr", added);
        Assert.All(added.Except(hooks), name => Assert.Matches(new Regex($"^({string.Join('|', NeedNoHook)})$"), name));
    }

    [Theory]
    [InlineData("pidfd_spawn", "/bin/")]
    [InlineData("pidfd_spawnp", "")]
    public async Task A_child_with_a_pidfd_is_covered(string function, string directory)
    {
        await using Scripted script = new() { HasNewGlibc = true };
        await script.StartAsync(Setup);
        Assert.Equal("0", await script.AskAsync($"status(start('{function}', b'{directory}echo', b'line'))"));
        Assert.Equal("line\n", await File.ReadAllTextAsync(script.PathOf("log")));
        await script.Program.KillAsync();
        await script.Program.RestartAsync();
        Assert.Equal("", await File.ReadAllTextAsync(script.PathOf("log")));

        string pidfd = await script.AskAsync($"start('{function}', b'{directory}sleep', b'999')");
        await script.RestartFromNowAsync();

        Assert.Equal("15", await script.AskAsync($"libc.pidfd_send_signal({pidfd}, 15, None, 0) or status({pidfd})"));
    }

    /// <summary>The name of each exported function, followed by its version if it has one.</summary>
    private static async Task<string[][]> FunctionsAsync(string library) =>
    [
        .. (await new TestCommand("nm", "--dynamic", "--defined-only", library).RunAsync()).Output.Split('\n')
            .Select(line => line.Split(' ')).Where(row => row is [_, "T" or "W" or "i", _])
            .Select(row => row[2].Split('@')),
    ];
}
