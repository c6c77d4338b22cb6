using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>Code that gets past the preloaded hooks still has its files replicated, or is named.</summary>
[Trait("Category", "Long")]
public sealed class BypassingCodeTests
{
    private static readonly string Programs = NamedFiles.RealPath(Path.Combine(AppContext.BaseDirectory, "programs"));

    private static readonly string Tools = $$"""
        import subprocess
        os.mkdir("state")
        def start(name, how):
            return subprocess.Popen([f"{{Programs}}/{name}", how], stdin=-1, stdout=-1, bufsize=0, cwd="state")
        def create(child, name):
            child.stdin.write(name.encode() + b"\n"); return int(child.stdout.readline())

        """;

    [Theory]
    [InlineData("generated_code", "mmap mprotect heap syscall")]
    [InlineData("generated_code-static", "mmap heap")]
    public async Task Generated_code_is_replicated_in_every_thread_and_child(string program, string ways)
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools + $"children = [start('{program}', how) for how in '{ways}'.split()]");

        foreach (int round in new[] { 1, 2 })
        {
            Assert.Equal("{0}", await script.AskAsync(
                $"set(create(one, who + one.args[1] + '{round}') for one in children for who in 'motc')"));
            Assert.Equal(round * 4 * ways.Split(' ').Length, (await MoveAsync(script)).Length);
        }

        Assert.Empty(Problems(script));
    }

    [Theory]
    [InlineData("generated_code", "mmap", "forked")]
    [InlineData("generated_code-static", "mprotect", "main")]
    public async Task Generated_code_that_cannot_be_trapped_runs_and_is_named(string program, string how, string name)
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools + $"child = start('{program}', '{how}')");

        Assert.Equal("0", await script.AskAsync($"create(child, '{name}')"));
        await MoveAsync(script);

        Assert.Contains($"'{Programs}/{program}'", Assert.Single(Problems(script)).Text);
        Assert.Empty(Problems(script, $"{Programs}/{program}"));
    }

    [Fact]
    public async Task A_plugin_without_start_files_is_replicated()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools);
        await MoveAsync(script);

        await script.AskAsync($"ctypes.CDLL('{Programs}/inline-bare.so').save(b'state/a')");

        Assert.Equal(["a"], await MoveAsync(script));
        Assert.Empty(Problems(script));
    }

    [Fact]
    public async Task A_static_program_that_the_loader_starts_is_named()
    {
        const string Loader = "/lib64/ld-linux-x86-64.so.2 --inhibit-cache --argv0 --list";
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools + $"os.environ['P'] = '{Programs}'");
        await script.AskAsync($"os.system('ldd \"$P/helper\" \"$P/files-static\"; {Loader} /bin/touch state/a')");
        Assert.Equal(["a"], await MoveAsync(script));
        Assert.Empty(Problems(script));

        Assert.Equal("0", await script.AskAsync($"os.system('{Loader} \"$P/helper\" write')"));

        Assert.Contains($"'{Programs}/helper'", Assert.Single(Problems(script)).Text);
    }

    [Fact]
    public async Task A_program_that_is_executed_by_call_number_is_replicated()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools + "EXECVE, words = 59, (ctypes.c_char_p * 3)(b'touch', b'state/a')");

        await script.AskAsync(
            "os.wait() if os.fork() else ctypes.CDLL(None).syscall(EXECVE, b'/bin/touch', words, None)");

        Assert.Equal(["a"], await MoveAsync(script));
    }

    [Fact]
    public async Task Functions_that_other_libraries_replace_are_replicated_and_undone_once()
    {
        await using Scripted script = new() { HasBackup = true };
        File.Copy($"{Programs}/interposer.so", script.PathOf("one.so"));
        File.Copy($"{Programs}/interposer.so", script.PathOf("two.so"));
        await script.StartAsync(
            Tools + """
                import threading
                libc, HERE, EXCHANGE = ctypes.CDLL("libc.so.6"), -100, 2
                os.close(os.eventfd(0)); threading.Thread().start()
                os.system("mkdir -p tree/a/1 tree/b/2 tree/c/3 tree/d")
                """,
            python: "env LD_PRELOAD=./one.so:./two.so python3");

        await script.AskAsync(
            "os.close(libc.open(b'state/handle', os.O_CREAT, 0o600)), libc.system(b'touch state/child virtual/other')");
        Assert.Equal(["child", "handle", "other"], await MoveAsync(script));
        Assert.Empty(Problems(script));

        const string Look = "sorted(one[0] for one in os.walk('tree'))";
        string before = await script.AskAsync(Look);
        Assert.Equal("0", await script.AskAsync(
            "ctypes.CDLL(None).renameat2(HERE, b'tree/a', HERE, b'tree/b', EXCHANGE)"));
        await script.AskAsync("os.rename('tree/c', 'tree/e'), os.rmdir('tree/d'), os.mkdir('tree/c')");
        await script.Program.KillAsync();
        await script.Program.RestartAsync();
        Assert.Equal(before, await script.AskAsync(Look));
    }

    [Fact]
    public async Task An_executable_may_wrap_functions_through_their_other_names()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools);

        Assert.Equal("0", await script.AskAsync($"subprocess.call('{Programs}/wrapping')"));

        Assert.Equal(["wrapped"], await MoveAsync(script));
    }

    [Fact]
    public async Task Seldom_used_functions_are_replicated_or_reported()
    {
        await using Scripted script = new() { HasBackup = true };
        await script.StartAsync(Tools + """
            libc, room = ctypes.CDLL(None), ctypes.create_string_buffer(512)
            libc.setmntent.restype = ctypes.c_void_p
            """);

        await script.AskAsync("libc.endmntent(ctypes.c_void_p(libc.setmntent(b'state/table', b'w')))");
        await script.AskAsync("libc.__xmknod(0, b'state/node', 0o600, room), libc.wordexp(b'$HOME', room, 0)");
        await File.WriteAllTextAsync(script.PathOf("state/utmp"), "");
        await File.WriteAllTextAsync(script.PathOf("state/wtmp"), "");
        await script.AskAsync(
            "libc.updwtmp(b'state/wtmp', room), libc.utmpxname(b'state/utmp'), libc.pututline(room), libc.endutent()");
        Assert.Equal(["node", "table", "utmp", "wtmp"], await MoveAsync(script));
        Assert.Empty(Problems(script));

        await script.AskAsync("libc.wordexp(b'$(touch state/unseen)', room, 0)");
        Assert.Contains("wordexp", Assert.Single(Problems(script)).Text);
    }

    [Fact]
    public async Task A_static_program_starts_with_zeros_in_its_registers()
    {
        await using Scripted script = new();
        await script.StartAsync(Tools);

        Assert.Equal("0", await script.AskAsync($"subprocess.call('{Programs}/registers')"));
    }

    private static List<StatusProblem> Problems(Scripted script, params string[] ignored) =>
        new UncoveredWrites(script.Program.Folder, new() { Backup = "osaka", Ignored = ignored }).Problems;

    /// <summary>Restarts it as on a machine whose directory is empty. Returns the names that came back.</summary>
    private static async Task<string[]> MoveAsync(Scripted script)
    {
        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        script.Program.Folder.ForgetRun();
        Array.ForEach(Directory.GetFiles(script.PathOf("state")), File.Delete);
        await script.Program.RestartAsync();
        return [.. new DirectoryInfo(script.PathOf("state")).GetFiles().Select(one => one.Name).Order()];
    }
}
