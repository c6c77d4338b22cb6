using System.Text.Json.Nodes;

namespace Ccr.Monitoring;

/// <summary>
/// A part of the state that waits for every database. One that hangs must not delay the rest of the page, so a late
/// answer is shown in the following refreshes. Calls must not overlap.
/// </summary>
internal sealed class SlowPart(TimeProvider time)
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1), ShownFor = TimeSpan.FromSeconds(15);

    private Task _running = Task.CompletedTask;
    private volatile Answer? _last;

    /// <summary>Returns null if there is no recent answer.</summary>
    public async Task<JsonNode?> ReadAsync(Func<Task<JsonObject>> query)
    {
        _running = _running.IsCompleted ? RunAsync(query) : _running;
        await _running.WaitAsync(Wait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _last is { } last && time.GetElapsedTime(last.At) < ShownFor ? last.Part.DeepClone() : null;
    }

    private async Task RunAsync(Func<Task<JsonObject>> query) =>
        _last = new Answer(await query().ConfigureAwait(false), time.GetTimestamp());

    private sealed record Answer(JsonObject Part, long At);
}
