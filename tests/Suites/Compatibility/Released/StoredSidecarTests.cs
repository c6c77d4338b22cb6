using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// The sidecar of release 44657c39 was killed between the two commits of the sale "decided". It is committed in cart,
/// and prepared in depot. The archive has the sidecar's settings.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredSidecarTests : IDisposable
{
    private const string Ready = "ccr-sidecar[2000]"; // the ID of a log event

    private const string Sell = $"""
        for name in cart depot; do {StoredServer.Bin}/psql -X $name -c "INSERT INTO sales VALUES ('till', 'new')"; done
        """;

    private readonly DirectoryInfo _scratch = TestFolder.Create();

    private string Socket => Path.Combine(_scratch.FullName, "ccr.sock");

    public void Dispose() => _scratch.Delete(recursive: true);

    [Fact]
    public async Task The_next_sidecar_finishes_the_commit_and_takes_new_transactions()
    {
        await using StoredServer server =
            await StoredServer.StartAsync(new ServerArchive(ServerArchive.Seventh, StoredServer.PostgreSql));
        await server.AssertDecidedAsync("till", "cart");
        Assert.Empty(await server.SalesAsync("till", "depot"));
        int others = await server.PreparedAsync() - 1;

        using TestProcess sidecar =
            Sidecar("--config", server.PathOf("till.json"), $"--Sidecar:PostgreSql={KeptPort.Take()}").Start();

        await Until.TrueAsync(
            async () => await server.PreparedAsync() == others
                && (sidecar.Output + sidecar.Error).Contains(Ready, StringComparison.Ordinal),
            () => sidecar.Output + sidecar.Error, Wait.Limit * 4);
        await server.AssertDecidedAsync("till", "cart", "depot");
        await Sidecar("run", "--", "sh", "-ec", Sell).RunAsync();
        Assert.Equal(["decided", "new"], await server.SalesAsync("till", "cart"));
        Assert.Equal(["decided", "new"], await server.SalesAsync("till", "depot"));
    }

    private TestCommand Sidecar(params string[] arguments) =>
        new([ThisBuild.Dotnet, Path.Combine(AppContext.BaseDirectory, "ccr-sidecar.dll"), .. arguments])
        {
            Environment = { ["CCR_SOCKET"] = Socket, ["HOME"] = _scratch.FullName, ["TMPDIR"] = _scratch.FullName },
        };
}
