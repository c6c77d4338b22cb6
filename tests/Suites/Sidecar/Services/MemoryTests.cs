namespace Ccr.Sidecar.Tests.Services;

/// <summary>HTTP bodies under the memory limit of deploy/kubernetes/sidecar.</summary>
[Trait("Category", "Integration")]
public sealed class MemoryTests(Deployment deployment) : IClassFixture<Deployment>
{
    /// <summary>What .NET derives from a container's 256 MiB.</summary>
    private const string Heap = "DOTNET_GCHeapHardLimit=0xC000000";

    [Fact]
    public async Task Bodies_past_the_budget_are_rejected_by_name_and_the_largest_one_still_fits()
    {
        SidecarApp billing = await deployment.StartSidecarAsync("billing", [.. Deployment.Serving("billing"), Heap]);
        SidecarApp shop = await deployment.StartSidecarAsync("shop", [.. Deployment.Calling(billing), Heap]);
        byte[] body = new byte[SidecarLimits.BodyBytes];
        TaskCompletionSource rejected = new();
        billing.Handler = async (work, http) =>
        {
            await http.Request.Body.CopyToAsync(Stream.Null);
            await rejected.Task.WaitAsync(Wait.Limit);
            await work.InsertAsync("charge");
            await http.Response.Body.WriteAsync(App.IdOf(http) == "largest" ? body : []);
        };

        List<Task<Ending>> runs = [.. Enumerable.Range(0, 16).Select(_ => PostAsync("many", body.Length / 2))];
        await Until.TrueAsync(() => runs.Count(run => run.IsCompleted) >= 12, "all but four are rejected");
        rejected.SetResult();

        Assert.All(await Task.WhenAll(runs), ending => Assert.True(
            ending.State == "committed" || ending.Error.Contains("may take 64 MiB", StringComparison.Ordinal),
            ending.Error));
        Assert.Contains(runs, run => run.Result.State == "committed");
        (await PostAsync("largest", body.Length)).AssertCommitted();

        Task<Ending> PostAsync(string path, int bytes) => shop.RunAsync(
            work => work.SendAsync(work.Request("POST", $"billing/{path}", new ByteArrayContent(body, 0, bytes))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_body_returns_its_memory_when_it_ends_or_fails(bool hasLength)
    {
        MemoryBudget budget = new(300_000);

        using (HeldBody first = await ReadAsync(200_000))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => ReadAsync(100_001));
        }

        using HeldBody whole = await ReadAsync(300_000);
        Assert.Equal(Bytes(300_000), await whole.ReadAsByteArrayAsync());

        static byte[] Bytes(int count) => [.. Enumerable.Range(0, count).Select(at => (byte)(at % 251))];

        Task<HeldBody> ReadAsync(int bytes) =>
            HeldBody.ReadAsync(new MemoryStream(Bytes(bytes)), hasLength ? bytes : null, budget, default);
    }
}
