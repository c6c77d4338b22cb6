using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A program finds its files as it left them on another disk. That disk has other inodes, no undo records, and
/// whatever an earlier stay has left there.
/// </summary>
[Trait("Category", "Long")]
public sealed class MovedFilesTests
{
    /// <summary>"look" describes a tree as the program and a child see it.</summary>
    private const string Tools = """
        import pathlib, subprocess
        def sh(line): return subprocess.check_output(["sh", "-ec", line], text=True)
        def look(top):
            rows = sh(f"find {top} -exec stat -c '%N %d %i %h %A %y %z %w' {{}} +").splitlines()
            for one in os.scandir(top):
                s = one.stat(follow_symlinks=False)
                rows.append(f"{one.name} {one.inode()} {s.st_ino} {s.st_dev} {s.st_ctime_ns}")
                if one.is_file(follow_symlinks=False):
                    rows[-1] += f" {pathlib.Path(one).read_text()} {[os.getxattr(one, n) for n in os.listxattr(one)]}"
            return "\n".join(sorted(rows))

        """;

    [Fact]
    public async Task A_directory_comes_back_exactly_over_stale_content_and_on_another_file_system()
    {
        const string Look = "look('data/'), [os.fstat(one)[1:3] for one in held]";
        using Work memory = new(inMemory: true);
        await using Scripted script = new() { Files = "data" };
        await script.StartAsync(Tools + """
            sh('''mkdir data; cd data; mkdir dir was-file was-link; mkfifo pipe; ln -s nowhere link
                for name in one two three open was-dir was-pointer dir/inner; do echo $name >$name; done
                ln one dir/same; ln open open-too; chmod 640 two; chmod 500 dir
                touch -h -d 2001-02-03 one link pipe dir; touch -d '1960-01-01 00:00:00.5' three''')
            held = [os.open("data/open", os.O_RDWR), os.open("data", os.O_TMPFILE | os.O_RDWR), os.open("script.py", 0)]
            """);
        await script.AskAsync("os.setxattr('data/one', 'user.type', b'text')");
        string before = await script.AskAsync(Look);

        await MoveAsync(script, """
            mv data first; mkdir data; cd data; mkdir -p was-dir/x gone/deep dir; mkfifo old-pipe; ln -s one old-link
            echo two >two; ln two three; ln two gone/deep/name; touch was-file dir/same; chmod 500 gone
            ln -s dir was-link; ln -s two was-pointer; ln -s other link; mv ../first/one same-inode
            """);
        Assert.Equal(before, await script.AskAsync(Look));
        Assert.NotEqual(await script.AskAsync("os.stat('data/two')[1:3]"), await script.AskAsync(
            "os.stat('first/two')[1:3]")); // this one really has those numbers

        await script.AskAsync("os.removexattr('data/one', 'user.type'), sh('echo new >data/new; chmod 700 */dir')");
        before = await script.AskAsync(Look);
        await MoveAsync(script, $"mv data second; ln -s {memory.Folder} data");
        Assert.Equal(before, await script.AskAsync(Look));
        Assert.Equal("1\n", await script.AskAsync("sh('touch data/later; stat -c %d data/* | uniq | wc -l')"));
    }

    [Fact]
    public async Task Files_outside_are_replicated_and_a_local_restart_keeps_the_changes_of_others()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir -p state/old; cd state; touch removed changed old/inner; cp -a . ../backup");
        await script.StartAsync(Tools + "sh('echo early >state/early; ln -s state/target link; echo linked >link')");
        await script.AskAsync("sh('cd state; rm removed; echo x >changed; mv old new; mkdir -p a/b; echo y >a/b/c')");
        const string Look = "sh('find state | sort; grep -r . state | sort; stat -c \"%i %y\" state/changed')";
        string before = await script.AskAsync(Look);
        await script.Program.TakeAsync();
        await script.AskAsync("sh('echo uncommitted >state/journal')");

        await MoveAsync(script, "mv state/journal backup; mv state first; mv backup state", takes: false);
        Assert.Equal(before, await script.AskAsync(Look));

        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        await ShellAsync(script, "echo edited >state/early");
        await script.Program.RestartAsync();
        Assert.Equal("edited\n", await script.AskAsync("sh('cat state/early')"));
        Assert.Empty(Uncovered(script).Problems);
        Assert.Empty(Uncovered(script).Notes);

        await script.AskAsync("sh('truncate -s 300M large; mkdir many; cd many; touch $(seq 1100)')");
        await script.Program.TakeAsync();
        Assert.Matches("/large', '.*/many/", Assert.Single(Uncovered(script).Problems).Text);
        Assert.Empty(Uncovered(script, "large", "many/").Problems);
        await script.AskAsync("sh('rm large many/*')");
        await script.Program.TakeAsync();
        Assert.Empty(Uncovered(script).Problems);
    }

    [Fact]
    public async Task A_path_outside_may_become_another_kind_of_file()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir -p state/dir; cd state; touch dir/a file pipe target; ln -s target link");
        await ShellAsync(script, "cp -a state backup");
        await script.StartAsync(Tools);
        await script.AskAsync(
            "sh('cd state; rm -r dir file link pipe; mkdir file; mkfifo pipe; echo x | tee dir link file/a')");
        const string Look = "sh('stat -c \"%n %F\" state/*; grep -r . state | sort')";
        string before = await script.AskAsync(Look);

        await MoveAsync(script, "mv state first; mv backup state");

        Assert.Equal(before, await script.AskAsync(Look));
    }

    [Fact]
    public async Task Metadata_changes_and_numbered_system_calls_outside_are_replicated()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(
            script, "mkdir -p state/dir; cd state; touch mode time label open raw old dir/inner; cp -a . ../backup");
        await script.StartAsync(Tools + """
            import ctypes
            def change(call=ctypes.CDLL(None).syscall, CHMOD=90, RENAME=82, CREAT=85):
                os.chmod("state/mode", 0o600); os.chmod("state/dir", 0o700); os.utime("state/time", (5, 5))
                os.setxattr("state/label", "user.type", b"text")
                with open("state/open") as file: os.fchmod(file.fileno(), 0o640)
                call(CHMOD, b"state/raw", 0o604); call(RENAME, b"state/old", b"state/new")
                os.close(call(CREAT, b"state/made", 0o600)); os.mknod("state/node")
            """);
        const string Look = "sh('stat -c \"%n %A %y\" state/*'), os.listxattr('state/label')";
        await script.AskAsync("change()");
        string before = await script.AskAsync(Look);

        await MoveAsync(script, "echo other >backup/dir/inner; mv state first; mv backup state");

        Assert.Equal(before, await script.AskAsync(Look));
        Assert.Equal("other\n", await script.AskAsync("sh('cat state/dir/inner')"));
    }

    [Fact]
    public async Task Inline_system_calls_of_an_executable_are_replicated_before_and_after_a_move()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir state");
        await script.StartAsync(Tools + $"""
            program = "{Path.Combine(AppContext.BaseDirectory, "programs", "inline_calls")}"
            child = subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
            def save(name): child.stdin.write(name + b"\n"); return child.stdout.readline()
            """);

        await script.AskAsync("save(b'state/a')");
        await MoveAsync(script, "rm state/*");
        await script.AskAsync("save(b'state/b')");
        await MoveAsync(script, "rm state/*");

        Assert.Equal("state/a:saved\nstate/b:saved\n", await script.AskAsync("sh('grep -r . state | sort')"));
        Assert.Empty(Uncovered(script).Problems);
    }

    [Fact]
    [Needs("root")]
    public async Task Owners_and_the_times_of_links_are_replicated()
    {
        await using Scripted script = new() { HasBackup = true, Files = "data" };
        await ShellAsync(script, """
            mkdir -p data/dir state/dir; touch data/tool state/file state/open state/taken; chown nobody state/taken
            ln -s file state/link; ln -s file state/timed; cp -a state backup
            """);
        await script.StartAsync(Tools + "held = os.open('state/open', os.O_WRONLY); os.fchown(held, 1, 2)");
        await script.AskAsync(
            "sh('chown -h nobody:4321 data/* state/dir state/file state/link; chown root state/taken; "
            + "chmod 4750 data/tool; touch -h -d 2001-02-03 state/timed')");
        const string Look = "sh('stat -c \"%n %u %g %A %y\" data/* state/*')";
        string before = await script.AskAsync(Look);

        await MoveAsync(script, "rm -r data/* state; mv backup state");

        Assert.Equal(before, await script.AskAsync(Look));
    }

    [Fact]
    public async Task Access_and_default_ACLs_are_replicated()
    {
        await using Scripted script = new() { HasBackup = true, Files = "data" };
        await ShellAsync(script, "mkdir -p data/dir; touch data/file data/dir/plain outside");
        await script.StartAsync(Tools + """
            import struct
            def grant(path, kind, OWNER=1, USER=2, GROUP=4, MASK=16, OTHER=32):
                entries = (OWNER, 5, -1), (USER, 6, os.getuid()), (GROUP, 0, -1), (MASK, 6, -1), (OTHER, 0, -1)
                acl = struct.pack("<I" + "HHi" * 5, 2, *sum(entries, ()))
                os.setxattr(path, "user.type", b"text"); os.setxattr(path, "system.posix_acl_" + kind, acl)
            def acls(path): return os.stat(path).st_mode, sorted((n, os.getxattr(path, n)) for n in os.listxattr(path))
            """);
        await script.AskAsync("grant('data/file', 'access'), grant('data/dir', 'default'), grant('outside', 'access')");
        const string Look = "list(map(acls, ['data/file', 'data/dir', 'data/dir/plain', 'outside']))";
        string before = await script.AskAsync(Look);

        await MoveAsync(script, "rm -rf data/* outside");
        Assert.Equal(before, await script.AskAsync(Look));

        await MoveAsync(script, "rm data/dir/plain"); // the new file inherits an ACL
        Assert.Equal(before, await script.AskAsync(Look));
    }

    [Fact]
    public void An_ACL_entry_is_matched_by_its_name()
    {
        byte[] forRoot = [2, 0, 0, 0, 2, 0, 6, 0, 0, 0, 0, 0];
        byte[] saved = PosixAcl.FromKernel(forRoot);

        saved[8] = 77; // the account's number on the other machine

        Assert.Equal(forRoot, PosixAcl.ToKernel(saved));
    }

    [Fact]
    public async Task Code_that_binds_directly_to_the_C_library_is_replicated_before_and_after_a_move()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir state");
        await script.StartAsync(Tools + """
            def save(name):
                os.close(ctypes.CDLL("libc.so.6").creat(name, 0o600))
                deep, database = ctypes.CDLL("libsqlite3.so.0", os.RTLD_DEEPBIND), ctypes.c_void_p()
                deep.sqlite3_open(name + b".db", ctypes.byref(database)); deep.sqlite3_close(database)
            """);

        await script.AskAsync("save(b'state/a')");
        await MoveAsync(script, "rm state/*");
        await script.AskAsync("save(b'state/b')");
        await MoveAsync(script, "rm state/*");

        Assert.Equal("a\na.db\nb\nb.db\n", await script.AskAsync("sh('ls state')"));
        Assert.Empty(Uncovered(script).Problems);
    }

    /// <summary>ext4 and XFS give the inode number of a removed file to the next new one.</summary>
    [Fact]
    public async Task Files_that_others_create_with_reused_inode_numbers_are_replicated()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir state");
        await script.StartAsync(Tools);
        await script.AskAsync("sh('cd state; touch $(seq 20); mkdir $(seq 21 40); rm $(seq 10); sleep 0.02')");
        await ShellAsync(script, "cd state; rm -r *; touch $(seq -f f%g 20); mkdir $(seq -f d%g 20)");
        await ShellAsync(script, "cp -a state backup");
        await script.AskAsync("sh('cd state; echo done | tee f* $(seq -f d%g/new 20)')");

        await MoveAsync(script, "mv state first; mv backup state");

        Assert.Equal("40\n", await script.AskAsync("sh('grep -r done state | wc -l')"));
    }

    [Fact]
    public async Task A_new_hard_link_to_an_old_file_outside_stays_the_same_file()
    {
        await using Scripted script = new() { HasBackup = true };
        await ShellAsync(script, "mkdir state; echo one >state/old; cp -a state backup");
        await script.StartAsync(Tools + "os.link('state/old', 'state/new')");

        await MoveAsync(script, "mv state first; mv backup state");

        Assert.Equal("one\ntwo\n", await script.AskAsync("sh('echo two >>state/new; cat state/old')"));
    }

    [Fact]
    public async Task A_directory_that_is_added_to_files_at_a_restart_keeps_its_content()
    {
        await using Scripted script = new() { Files = "data/inner" };
        await ShellAsync(script, "mkdir -p data/inner more; touch data/a data/inner/b more/c");
        await script.StartAsync(Tools);
        await script.Program.KillAsync();
        await ShellAsync(script, "touch data/inner/later");

        script.Program.Settings = new GroupSettings { Files = [script.PathOf("data"), script.PathOf("more")] };
        await script.Program.ServeAnewAsync();
        await script.Program.RestartAsync();

        Assert.Equal("data/a\ndata/inner/b\nmore/c\n", await script.AskAsync("sh('find data more -type f | sort')"));
    }

    private static UncoveredWrites Uncovered(Scripted script, params string[] ignored) => new(
        script.Program.Folder, new GroupSettings { Backup = "osaka", Ignored = [.. ignored.Select(script.PathOf)] });

    private static async Task MoveAsync(Scripted script, string otherDisk, bool takes = true)
    {
        await (takes ? script.Program.TakeAsync() : Task.CompletedTask);
        await script.Program.KillAsync();
        script.Program.Folder.ForgetRun();
        await ShellAsync(script, otherDisk);
        await script.Program.RestartAsync();
    }

    private static async Task ShellAsync(Scripted script, string line) =>
        await new TestCommand("env", "-C", script.PathOf(""), "sh", "-ec", line) { Pipes = Pipes.None }.RunAsync();
}
