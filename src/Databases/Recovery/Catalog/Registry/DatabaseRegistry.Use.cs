namespace Ccr.Resources.Databases;

/// <content>Records the first use of a database for callers that must not block.</content>
internal sealed partial class DatabaseRegistry
{
    private readonly Dictionary<string, Task> _firstUses = new(StringComparer.Ordinal);

    /// <summary>
    /// Saves that a database is in use. Saving blocks, so all callers for one database share one thread outside the
    /// thread pool.
    /// </summary>
    /// <exception cref="IOException">The registry could not be saved.</exception>
    public Task UseAsync(string name)
    {
        lock (_firstUses)
        {
            return _firstUses.GetValueOrDefault(name) is { IsCompleted: false } saving
                ? saving
                : _firstUses[name] = Task.Factory.StartNew(
                    () => AreUnused([name], areUnused: false), CancellationToken.None,
                    TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                    TaskScheduler.Default);
        }
    }
}
