using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>The runtime that a database belongs to. A process with parallel tests has several.</summary>
internal sealed class DatabaseHost
{
    private static readonly ConditionalWeakTable<XaDatabase, DatabaseHost> Known = [];

    private readonly Func<Task> _start;
    private volatile bool _hasStarted;

    public DatabaseHost(IEnumerable<XaDatabase> databases, Func<Task> start)
    {
        (Databases, _start) = ([.. databases], start);
        Array.ForEach(Databases, database => Known.AddOrUpdate(database, this));
    }

    /// <summary>The databases that were configured at the runtime's setup.</summary>
    public XaDatabase[] Databases { get; }

    public static DatabaseHost? Of(XaDatabase database) =>
        Known.TryGetValue(database, out DatabaseHost? host) ? host : null;

    /// <summary>Adds a database that the program has created at run time.</summary>
    public void Adopt(XaDatabase database)
    {
        if (Of(database) != this)
        {
            Known.AddOrUpdate(database, this);
        }
    }

    /// <summary>
    /// Starts the runtime, and blocks until it has started. That delays only code that runs before the host. An await
    /// could lose a scope that has no async flow.
    /// </summary>
    public void Start()
    {
        if (!_hasStarted)
        {
            Blocking.Run(_start());
            _hasStarted = true;
        }
    }
}
