using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>An inotify watch follows its directory, as ASP.NET Core needs for its working directory.</summary>
public sealed class WatchTests
{
    private const string Setup = """
        os.makedirs("disk/incoming/a/pictures"); os.makedirs("disk/accepted/deep"); open("disk/incoming/a/file", "w")
        libc = ctypes.CDLL(None); watches = libc.inotify_init1(os.O_NONBLOCK); CREATE, MODIFY = 256, 2
        for path in b"disk", b"disk/incoming/a", b"disk/incoming/a/pictures":
            libc.inotify_add_watch(watches, path, CREATE)
        libc.inotify_add_watch(watches, b"disk/incoming/a/file", MODIFY)
        def watch_of(path):
            with open(path, "a") as file: file.write("x")
            return os.read(watches, 4096)[0]
        """;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task It_follows_a_move()
    {
        await using Scripted script = new();
        await FollowsAsync(script);
    }

    [Theory]
    [Needs(DiskImage.Needs)]
    [Trait("Category", "Long")]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public async Task It_does_on_other_file_systems(string kind)
    {
        await using Scripted script = new();
        using DiskImage disk = new(kind, script.PathOf("disk"));
        await FollowsAsync(script);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_watch_that_cannot_be_found_is_named()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup);

        using FileStream held = File.OpenRead(script.PathOf("disk/incoming/a/file")); // the watch outlives the name
        File.Delete(script.PathOf("disk/incoming/a/file"));

        Assert.Contains(
            script.PathOf("disk/incoming/a/file"), (await script.Program.CheckpointAsync()).Refusal?.Text,
            StringComparison.Ordinal);
    }

    private static async Task FollowsAsync(Scripted script)
    {
        await script.StartAsync(Setup);
        await script.AskAsync("os.rename('disk/incoming/a', 'disk/accepted/a')");
        await script.Program.TakeAsync();
        Directory.Move(script.PathOf("disk/accepted/a"), script.PathOf("disk/accepted/deep/b"));

        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal(
            "[1, 3, 4]",
            await script.AskAsync(
                "[watch_of('disk/' + path) for path in ('x', 'accepted/deep/b/pictures/x', 'accepted/deep/b/file')]"));
    }
}
