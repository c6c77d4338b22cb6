namespace Ccr.DatabaseConformance;

/// <summary>A message of a commit, or a statement in SQLite, before it is delivered.</summary>
internal sealed record Step(string Database, bool IsRequest, int Number)
{
    public override string ToString() => $"{(IsRequest ? "request" : "reply")} {Number} of {Database}";
}

/// <summary>A step that waits for the suite.</summary>
/// <param name="DisconnectClient">Closes the application's side of the connection. The server does not notice.</param>
/// <param name="Delivers">True delivers the message. False drops it, and closes the connection.</param>
internal sealed record HeldStep(Action DisconnectClient, TaskCompletionSource<bool> Delivers);

/// <summary>Counts the steps of a commit, and holds one of them.</summary>
internal sealed class Steps
{
    private readonly Lock _lock = new();
    private List<Step>? _seen;
    private Step? _wanted;
    private TaskCompletionSource<HeldStep>? _held;

    public Task<HeldStep> Start(Step? wanted)
    {
        lock (_lock)
        {
            (_seen, _wanted, _held) = ([], wanted, new(TaskCreationOptions.RunContinuationsAsynchronously));
            return _held.Task;
        }
    }

    public List<Step> Stop()
    {
        lock (_lock)
        {
            return Interlocked.Exchange(ref _seen, null) ?? [];
        }
    }

    public Task<bool> PassAsync(string database, bool isRequest, Action disconnectClient)
    {
        lock (_lock)
        {
            int earlier = _seen?.Count(one => one.Database == database && one.IsRequest == isRequest) ?? 0;
            Step step = new(database, isRequest, earlier + 1);
            _seen?.Add(step);
            if (_seen is null || step != _wanted)
            {
                return Task.FromResult(true);
            }

            HeldStep held = new(disconnectClient, new(TaskCreationOptions.RunContinuationsAsynchronously));
            _held!.SetResult(held);
            return held.Delivers.Task;
        }
    }
}
