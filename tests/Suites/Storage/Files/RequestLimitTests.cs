using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>The transactions of one CcrFiles share its connection, and so its limit of requests.</summary>
public sealed class RequestLimitTests
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_limit_of_requests_in_progress_is_transient()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await node.StopFilesAsync();
        await node.StartFilesAsync(waitLimitMs: 60_000);
        await using CcrClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        await using CcrFiles files = new();
        await using AtomicAction holder = await other.TransOpenAsync([node.Server]);
        await files.ReplaceTextAsync(holder, node.Server, "0", "held");
        await files.ReplaceTextAsync(holder, node.Server, "1", "held");
        List<AtomicAction> waiters = [];
        while (waiters.Count <= FileLimits.RequestsPerConnectionMax)
        {
            waiters.Add(await client.TransOpenAsync([node.Server]));
        }

        Task[] reads = [.. waiters.Select((waiter, i) => files.ReadTextAsync(waiter, node.Server, $"{i % 2}"))];

        Task first = await Task.WhenAny(reads);
        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => first);
        Assert.Equal((RefusalCode.RetryLater, true), (refused.Refusal.Code, refused.IsTransient));
        await holder.TransCloseAsync();
        await Task.WhenAll(reads.Where(read => read != first));
    }
}
