using System.Text.Json.Nodes;

namespace Ccr.Monitoring.Tests;

/// <summary>The list of prepared branches, while a database hangs.</summary>
public sealed class SlowPartTests
{
    [Fact]
    public async Task A_query_that_hangs_is_not_awaited_or_repeated_and_an_old_answer_expires()
    {
        FakeTimeProvider time = new();
        SlowPart part = new(time);
        int hanging = 0;
        Assert.NotNull(await part.ReadAsync(() => Task.FromResult(new JsonObject())));

        Assert.NotNull(await HangAsync());
        time.Advance(TimeSpan.FromSeconds(15));
        Assert.Null(await HangAsync());
        Assert.Equal(1, hanging);

        Task<JsonNode?> HangAsync()
        {
            Task<JsonNode?> reading = part.ReadAsync(() =>
            {
                hanging++;
                return new TaskCompletionSource<JsonObject>().Task;
            });
            time.Advance(TimeSpan.FromSeconds(1));
            return reading.WaitAsync(Wait.Limit);
        }
    }
}
