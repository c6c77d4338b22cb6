namespace Ccr.Released.Tests;

/// <summary>
/// Two replicas of release 824f871f ran the portable code, and were killed with a prepared branch each. Their SQLite
/// file has a decision row for the sale "decided", and none for "undecided". Only the original file may say that a
/// decision is missing. The portable identity is the file's path and inode number.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredPortableTests : IDisposable
{
    /// <summary>The original was the first file of a tmpfs. A new tmpfs gives the same inode number again.</summary>
    private const string Script = """
        mkdir -p programs volume && mount --bind "$1" programs && mount --rbind . /var/tmp
        mount -t tmpfs none /var/tmp/volume && touch "/var/tmp/volume/$2" && cp cart.db /var/tmp/volume
        shift 2 && exec env HOME=/var/tmp TMPDIR=/var/tmp CCR_TEST_PORTABLE=1 "$@"
        """;

    private readonly DirectoryInfo _scratch = TestFolder.Create();

    public void Dispose() => _scratch.Delete(recursive: true);

    [Fact]
    public async Task A_copy_of_the_file_only_commits_and_the_original_also_rolls_back()
    {
        await using StoredServer server =
            await StoredServer.StartAsync(new ServerArchive(ServerArchive.Sixth, StoredServer.PostgreSql));
        File.Copy(server.PathOf("cart.db"), Path.Combine(_scratch.FullName, "cart.db"));
        Assert.Equal(2, await server.PreparedAsync());

        using (TestProcess copy = Start(server, firstFile: "other"))
        {
            await UntilPreparedAsync(server, copy, 1);
        }

        using TestProcess original = Start(server, firstFile: "cart.db");

        await UntilPreparedAsync(server, original, 0);
        await server.AssertDecidedAsync("kiosk", "stock");
    }

    /// <summary>A branch may stay only if the replica has said that the file is a copy.</summary>
    private static Task UntilPreparedAsync(StoredServer server, TestProcess replica, int left) => Until.TrueAsync(
        async () => await server.PreparedAsync() == left
            && (left == 0 || replica.Error.Contains("copied or moved", StringComparison.Ordinal)),
        () => $"{left} branches are left. {replica.Error}", Wait.Limit * 4);

    private TestProcess Start(StoredServer server, string firstFile) => new TestCommand(
        "unshare", "--map-root-user", "--mount", "sh", "-ec", Script, "sh", AppContext.BaseDirectory, firstFile,
        ThisBuild.Dotnet, "/var/tmp/programs/Ccr.TestApp.dll", "hosting", "Ccr:Application=kiosk",
        "Ccr:Databases:stock:Kind=postgresql", $"ConnectionStrings:stock={server.TextOf("stock")}",
        "Ccr:Databases:cart:Kind=sqlite", "ConnectionStrings:cart=Data Source=/var/tmp/volume/cart.db")
    {
        Directory = _scratch.FullName,
        Pipes = Pipes.All,
    }.Start();
}
