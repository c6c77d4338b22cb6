using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Tests.Processes;

/// <summary>Without a backup and outside --files, a restart undoes each kind of change, however it was made.</summary>
[Trait("Category", "Long")]
public sealed class UndoneChangeTests
{
    private static readonly string Programs = NamedFiles.RealPath(Path.Combine(AppContext.BaseDirectory, "programs"));

    private static readonly string Setup = $$"""
        import subprocess
        os.makedirs("d/sub"); os.symlink("a", "d/link"); libc = ctypes.CDLL("libc.so.6")
        for name in "a", "b", "held":
            with open("d/" + name, "w") as file: file.write(name)
            os.setxattr("d/" + name, "user.old", b"\0" * 3000); os.utime("d/" + name, ns=(5, 10 ** 18))
        os.setxattr("d/sub", "user.old", b"1")
        held = os.open("d/held", os.O_RDWR); os.chmod("d/b", 0o444)
        def look():
            return [(name, one.st_mode, one.st_uid, one.st_gid, one.st_mtime_ns, one.st_size,
                     [(key, os.getxattr("d/" + name, key)) for key in os.listxattr("d/" + name, follow_symlinks=False)])
                    for name in sorted(os.listdir("d")) for one in [os.lstat("d/" + name)]]
        def write(path):
            with open(path, "r+") as file: file.write("changed")
        def toggle(): os.chmod("d/b", 0o644); write("d/b"); os.chmod("d/b", 0o444)
        def generated():
            code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7); code.write(bytes.fromhex("b8570000000f05c3"))  # unlink
            ctypes.CFUNCTYPE(ctypes.c_long, ctypes.c_char_p)(ctypes.addressof(ctypes.c_char.from_buffer(code)))(b"d/a")
        def plugin(): ctypes.CDLL("{{Programs}}/inline-optimized.so").save(b"d/a")
        """;

    [Theory]
    [InlineData("os.chmod('d/a', 0o400), os.chmod('d/sub', 0o500), os.fchmod(held, 0o600)")]
    [InlineData("os.utime('d/a', (1, 2)), os.utime('d/sub', (1, 2)), os.utime('d/link', follow_symlinks=False)")]
    [InlineData("os.setxattr('d/a', 'user.old', b'1'), os.setxattr('d/a', 'user.new', b'')")]
    [InlineData("os.removexattr('d/a', 'user.old'), os.setxattr(held, 'user.new', b'1')")]
    [InlineData("os.chmod('d/a', 0o600), os.rename('d/a', 'd/c'), os.utime('d/c'), os.remove('d/c')")]
    [InlineData("os.symlink('a', 'd/x'), os.utime('d/x', follow_symlinks=False), os.rename('d/x', 'd/link')")]
    [InlineData("write('d/a'), toggle(), toggle()")]
    [InlineData("libc.rename(b'd/a', b'd/done'), libc.syscall(90, b'd/b', 0o600)")]
    [InlineData("generated()")]
    [InlineData("plugin()")]
    public Task A_restart_undoes(string change) => AssertUndoneAsync(change);

    [Fact]
    public async Task A_removed_directory_comes_back_with_its_attributes()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup);

        await script.AskAsync("os.rmdir('d/sub')");
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal("1", await script.AskAsync("int(os.getxattr('d/sub', 'user.old'))"));
    }

    [Fact]
    [Needs("root")]
    public Task A_restart_undoes_a_change_of_the_owner() =>
        AssertUndoneAsync("os.chown('d/a', 1, 2), os.lchown('d/link', 3, -1), os.fchown(held, -1, 4)");

    private static async Task AssertUndoneAsync(string change)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup);
        string before = await script.AskAsync("look()");

        await script.AskAsync(change);
        Assert.NotEqual(before, await script.AskAsync("look()"));
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal(before, await script.AskAsync("look()"));
    }
}
