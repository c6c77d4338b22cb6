namespace Ccr.Artemis.Tests;

/// <summary>Nodes, keys and groups are never part of --files, at a checkpoint or at a restart.</summary>
public sealed class ReservedDirectoryTests : IDisposable
{
    private static readonly string[] Reserved =
    [
        "data/tokyo/tls/application.key", "data/tokyo/log/identity", "plain/manager.lock", "plain/manager.pid",
        "old-tls/node.key", "old-tls/application.key", "a/groups/new/lock", "b/groups/other/group.json",
        "b/groups/other/segments/1.segment",
    ];

    private static readonly string[] Ordinary = ["data/orders", "log/identity", "tls/node.key", "tls/node.crt"];

    private readonly string _root = Directory.CreateTempSubdirectory("ccr-r").FullName;

    public ReservedDirectoryTests()
    {
        foreach (string path in Reserved.Concat(Ordinary).Select(In))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, "");
        }

        File.CreateSymbolicLink(In("link"), In("data/tokyo/log"));
    }

    private string Own => In("a/groups/shop");

    [Fact]
    public void A_checkpoint_has_only_the_ordinary_files() => Assert.Equal(
        Ordinary.Select(In).Order(),
        DirectoryCapture.Inside([_root], Own).Where(one => one.State.IsPlain).Select(one => one.Path).Order());

    [Fact]
    public void A_restart_neither_moves_nor_writes_them_even_if_an_older_checkpoint_has_them()
    {
        CheckpointImage image = new();
        string[] stored =
            ["data/orders", "data/tokyo/log/identity", "osaka/tls/node.key", "osaka/tls/application.key", "b"];
        foreach (string path in stored)
        {
            FileVersion version = VersionOf(path, (ulong)image.Files.Count, capture: 0);
            image.Files[version.Key] = new FileImage(version, new PageMap());
        }

        DirectoryCapture.MoveOthers([_root], Own, image, new DisplacedFiles(Path.Combine(Own, "undone")));

        Assert.Equal(In("data/orders"), Assert.Single(image.Files).Value.Version.Path);
        Assert.All(Reserved, path => Assert.True(File.Exists(In(path))));
        Assert.False(File.Exists(In("tls/node.key")));
    }

    [Fact]
    public void The_directory_of_a_manager_inside_the_program_is_included()
    {
        List<CapturedFile> files = [new() { Version = VersionOf("plain/manager.lock", 1, capture: 1) }];
        using FileReader reader = new(_root, new BusyFiles());

        DirectoryCapture.Read(DirectoryCapture.Inside([_root], Own), null, files, reader);

        Assert.Contains(files, file => file.Version.Path == In("plain/manager.pid"));
    }

    [Theory]
    [InlineData("data/tokyo", true)]
    [InlineData("data/tokyo/tls/", true)]
    [InlineData("link", true)]
    [InlineData("a/groups", true)]
    [InlineData("b/groups/other", true)]
    [InlineData("data", false)]
    [InlineData("log", false)]
    [InlineData("absent", false)]
    public void Naming_one_is_rejected(string path, bool isRejected) =>
        Assert.Equal(isRejected, ReservedDirectories.Objection([In(path)], Own) is not null);

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private FileVersion VersionOf(string path, ulong inode, int capture) => new()
    {
        Key = new FileKey(0, inode),
        Path = In(path),
        Size = 0,
        ChangedNs = 0,
        CapturedAtNs = 0,
        Mode = 0,
        Flags = CaptureFlags.None,
        Capture = capture,
        Changed = [],
    };

    private string In(string path) => Path.Combine(_root, path);
}
