using System.Runtime.CompilerServices;
using Ccr.Client.Ambient;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>Changes that a library keeps in memory, such as those of a DbContext.</summary>
internal interface IChangeTracker
{
    bool IsDisposed { get; }

    /// <summary>
    /// Returns the tracker's name if the work has left unsaved changes in it, also if it has been disposed of since.
    /// Otherwise returns null. Never throws.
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

    /// <summary>True once the commit has looked for unsaved changes.</summary>
    public bool IsChecked { get; private set; }

    /// <summary>The transaction, once one of its savepoints has been rolled back.</summary>
    public TransactionContext? AfterRollback { get; set; }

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

    /// <summary>
    /// Describes the changes that a commit would leave out. Null if there are none, and at every later call.
    /// </summary>
    /// <param name="transaction">
    /// A service's branch, an entered action, or the TransactionInformation of a scope or of RunAsync.
    /// </param>
    public static Refusal? FindUnsaved(object transaction)
    {
        if (!Known.TryGetValue(transaction, out UnitOfWork? unit) || unit.IsChecked)
        {
            return null;
        }

        IChangeTracker[] all;
        lock (unit._trackers)
        {
            all = [.. unit._trackers.Values];
        }

        string? name = all.Select(static one => one.NameIfUnsaved()).FirstOrDefault(static one => one is not null);
        unit.IsChecked = true;
        return name is null ? null : new Refusal(
            RefusalCode.Resource,
            $"The {name} has unsaved changes, which the commit would leave out, so nothing was committed. Call "
            + "SaveChangesAsync before the work returns. To discard changes on purpose, call ChangeTracker.Clear().");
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
