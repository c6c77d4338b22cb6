using System.Runtime.CompilerServices;
using Ccr.Client.Ambient;

namespace Ccr.Client;

/// <summary>Changes that a library keeps in memory, such as those of a DbContext.</summary>
internal interface IChangeTracker
{
    bool IsDisposed { get; }

    /// <summary>
    /// Returns the tracker's name if it has unsaved changes, or had them when it was disposed of. Otherwise returns
    /// null. Never throws.
    /// </summary>
    string? NameIfUnsaved();

    /// <summary>Remembers the present state for this savepoint.</summary>
    void Save(Savepoint savepoint);

    /// <summary>
    /// Discards the changes of the savepoint's work, or sets <see cref="Savepoint.Obstacle"/> if that is impossible.
    /// </summary>
    void RollBack(Savepoint savepoint);

    void Release(Savepoint savepoint);
}

/// <summary>The change trackers and the open savepoints of one transaction. It is created at its first use.</summary>
internal sealed class UnitOfWork
{
    private static readonly ConditionalWeakTable<object, UnitOfWork> Known = [];

    private readonly Dictionary<object, IChangeTracker> _trackers = [];

    /// <summary>The unit of work of the current transaction. Null outside a transaction.</summary>
    public static UnitOfWork? Current => Key is { } key ? Known.GetValue(key, static _ => new()) : null;

    /// <summary>Lets the outermost savepoints run one at a time.</summary>
    public SemaphoreSlim Turn => LazyInitializer.EnsureInitialized(ref field, static () => new(1, 1));

    public Savepoint? Innermost { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True in RunAsync and in a service's branch, until the commit.</summary>
    public bool WarnsOfUnsaved { get; private set; } =
        RunAttempt.Current is not null || TransactionContext.Locate() is WorkPlace.InRequest;

    /// <summary>The transaction's log for warnings. Null until a savepoint has been rolled back.</summary>
    public LineLog? LinesAfterRollback { get; set; }

    public IChangeTracker[] Trackers
    {
        get
        {
            lock (_trackers)
            {
                return [.. _trackers.Values.Where(static one => !one.IsDisposed)];
            }
        }
    }

    /// <summary>
    /// The key of the current transaction. A scope has a key of its own, because a context can track entities before
    /// Ccr has joined that scope.
    /// </summary>
    private static object? Key
    {
        get
        {
            try
            {
                WorkPlace place = TransactionContext.Locate();
                return place.Request?.Identity ?? place.Scope?.TransactionInformation ?? place.Join()?.Identity;
            }
            catch (InvalidOperationException)
            {
                return null; // the scope is complete
            }
        }
    }

    /// <summary>Logs the trackers whose changes the commit leaves out.</summary>
    /// <param name="transaction">A service's branch, or the TransactionInformation of RunAsync.</param>
    /// <param name="lines">The log.</param>
    public static void WarnOfUnsaved(object transaction, LineLog lines)
    {
        if (!Known.TryGetValue(transaction, out UnitOfWork? unit))
        {
            return;
        }

        IChangeTracker[] all;
        lock (unit._trackers)
        {
            all = [.. unit._trackers.Values];
        }

        foreach (string name in all.Select(static one => one.NameIfUnsaved()).OfType<string>())
        {
            lines.WarnOutside(
                OutsideWarning.Unsaved,
                $"A transaction commits without the unsaved changes of {name}. Call SaveChangesAsync before the work "
                + "returns. To discard changes on purpose, call ChangeTracker.Clear(). This is logged once.");
        }

        unit.WarnsOfUnsaved = false;
    }

    public T GetOrAdd<T>(object key, T tracker)
        where T : IChangeTracker
    {
        lock (_trackers)
        {
            return _trackers.TryAdd(key, tracker) ? tracker : (T)_trackers[key];
        }
    }

    public void Remove(object key)
    {
        lock (_trackers)
        {
            _trackers.Remove(key);
        }
    }

    /// <summary>
    /// Records a statement or a tracked change, and returns the savepoint of the running code. An open savepoint of
    /// another task would undo that work too, so such a savepoint can no longer be rolled back.
    /// </summary>
    public Savepoint? NoteWork()
    {
        Savepoint? own = Savepoint.Of(this);
        own?.ThrowIfUndone();
        for (Savepoint? open = Innermost; open is not null && open != own; open = open.Parent)
        {
            open.Obstacle ??= "Another task has worked in the transaction meanwhile. Await that task first.";
        }

        return own;
    }
}
