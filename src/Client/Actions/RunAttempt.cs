using System.Collections.Concurrent;
using System.Transactions;
using Ccr.Client.Ambient;

namespace Ccr.Client;

/// <summary>State from a rolled-back attempt was used again. The inner exception is that attempt's error.</summary>
internal sealed class StaleStateException(string message, Exception? inner) : InvalidOperationException(message, inner);

/// <summary>
/// One attempt of RunAsync. Libraries that keep state about the database, such as EF Core's change tracker, register
/// here. A rollback makes that state wrong.
/// </summary>
internal sealed class RunAttempt(RunAttempt? previous)
{
    private static readonly AsyncLocal<RunAttempt?> Ambient = new();

    private readonly Lock _lock = new();
    private AttemptFence? _fence;
    private Action? _beforeRetry;
    private ConcurrentDictionary<object, object?[]?>? _saved;
    private ConcurrentDictionary<object, object?>? _tracked;

    public static RunAttempt? Current => Ambient.Value is { HasEnded: false } running ? running : null;

    /// <summary>
    /// The fence of the attempt that has started the running code, also after that attempt has ended.
    /// </summary>
    public static AttemptFence? Fence => Ambient.Value?._fence;

    public bool HasEnded { get; set; }

    public RunMembers Members { get; } = new();

    /// <summary>The error for which the attempt was rolled back.</summary>
    public Exception? Failure { get; set; }

    /// <summary>An error after which the attempt must not commit, even if the work catches that error.</summary>
    public Exception? Rejection { get; set; }

    /// <summary>
    /// The start of the first attempt, in UTC ticks. A retry keeps this age, or it would lose every deadlock.
    /// </summary>
    public long Began { get; } = previous?.Began ?? DateTime.UtcNow.Ticks;

    public RunAttempt? Previous => previous;

    /// <summary>The changed contexts (by ID) and entities (by reference), with their values if known.</summary>
    public ConcurrentDictionary<object, object?[]?> Saved =>
        LazyInitializer.EnsureInitialized(ref _saved, static () => new(1, 4, SavedComparer.Instance));

    /// <summary>True if a context has begun to track an entity in this attempt, or in an earlier one.</summary>
    public bool HasTracked => _tracked is not null || previous?.HasTracked == true;

    /// <summary>The members of the running code's attempt, if a scope has that attempt's transaction.</summary>
    public static RunMembers? MembersOf(Transaction scope) =>
        Ambient.Value is { } attempt && attempt._fence!.IsOf(scope) ? attempt.Members : null;

    /// <summary>Runs code that belongs to no attempt, and neither do the tasks that it starts.</summary>
    public static T Outside<T>(Func<T> code)
    {
        RunAttempt? current = Ambient.Value;
        Ambient.Value = null;
        try
        {
            return code();
        }
        finally
        {
            Ambient.Value = current;
        }
    }

    /// <summary>Records that a context has begun to track an entity.</summary>
    public void Track(object entity) => LazyInitializer
        .EnsureInitialized(ref _tracked, static () => new(1, 4, ReferenceEqualityComparer.Instance))[entity] = null;

    /// <summary>Takes back <see cref="Track"/> for an entity that has been restored.</summary>
    public void Untrack(object entity) => _tracked?.TryRemove(entity, out _);

    /// <summary>The latest attempt in which a context has begun to track this entity, or null.</summary>
    public RunAttempt? LastToTrack(object entity) =>
        _tracked?.ContainsKey(entity) == true ? this : previous?.LastToTrack(entity);

    /// <summary>
    /// Makes this attempt current for the rest of the calling method, which runs the work in a scope.
    /// </summary>
    public void Enter(AttemptFence fence)
    {
        (Ambient.Value, _fence) = (this, fence);
        Members.Open();
    }

    /// <summary>The error for state that a retry must not use.</summary>
    /// <param name="what">The subject of the message: "The OrdersContext".</param>
    public StaleStateException StaleState(string what) => new(
        $"{what} may hold changes of a rolled-back attempt of RunAsync, which a retry would skip or repeat. "
        + "Nothing was committed. Create the DbContext or clear its ChangeTracker, and then load or create its "
        + "entities, inside the work.", Failure);

    /// <summary>The earlier attempt in which this context or entity was saved, or null.</summary>
    public RunAttempt? SavedEarlier(object key) =>
        previous is null || previous._saved?.ContainsKey(key) == true ? previous : previous.SavedEarlier(key);

    /// <summary>
    /// Registers a callback that resets state before a retry. The callback throws <see cref="StaleState"/> to forbid
    /// the retry.
    /// </summary>
    public void BeforeRetry(Action reset)
    {
        lock (_lock)
        {
            _beforeRetry += reset;
        }
    }

    public void PrepareRetry() => _beforeRetry?.Invoke();

    private sealed class SavedComparer : EqualityComparer<object>
    {
        public static readonly SavedComparer Instance = new();

        public override bool Equals(object? x, object? y) => x is ValueType ? x.Equals(y) : ReferenceEquals(x, y);

        public override int GetHashCode(object obj) =>
            obj is ValueType ? obj.GetHashCode() : ReferenceEqualityComparer.Instance.GetHashCode(obj);
    }
}
