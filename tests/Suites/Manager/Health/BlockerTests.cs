using System.Text.Json.Nodes;
using Ccr.Resources.Files;

namespace Ccr.CcrManager.Tests;

/// <summary>A program of tokyo holds the lock of a file at osaka, and does nothing.</summary>
[Trait("Category", "Integration")]
public sealed class BlockerTests : TwoCheckedNodes
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_is_reported_when_it_is_old_and_others_have_failed(bool othersFail)
    {
        await StartLinkedAsync();
        await using CcrClient hung = await Tokyo.ConnectAsync(), other = await Osaka.ConnectAsync();
        await using CcrFiles files = new();
        await using AtomicAction holder = await hung.TransOpenAsync(["osaka.files"], TimeSpan.FromHours(1));
        await files.ReplaceTextAsync(holder, "osaka.files", "stock", "1");
        if (othersFail)
        {
            await using AtomicAction waiter = await other.TransOpenAsync(["osaka.files"]);
            await Assert.ThrowsAnyAsync<CcrException>(
                () => files.ReplaceTextAsync(waiter, "osaka.files", "stock", "2"));
        }

        Osaka.Skip(11);
        Assert.Empty(await Osaka.ProblemsAsync());
        Osaka.Skip(10);
        JsonNode[] problems = await Osaka.ProblemsAsync();

        Assert.Equal(othersFail ? "blocker" : "", string.Join(' ', problems.Select(one => $"{one["kind"]}")));
        Assert.All(problems, one => Assert.Matches($"{holder.Id} .*'stock' at osaka.files", $"{one["cause"]}"));
        Assert.All(problems, one => Assert.EndsWith($"show {holder.Id}", $"{one["command"]}".Replace("'", "")));
        await holder.RollbackAsync();
        await Osaka.RecoversAsync();
    }
}
