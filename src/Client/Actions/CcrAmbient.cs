namespace Ccr.Client;

/// <summary>
/// The ambient transaction, or a Server's ambient branch. It flows across asynchronous calls, so HTTP handlers and
/// connections can find it.
/// </summary>
public static class CcrAmbient
{
    private static readonly AsyncLocal<object?> Entered = new();
    private static readonly object Nothing = new();
    private static Func<AtomicAction?>[] _sources = [];

    /// <summary>
    /// The ambient transaction, or null. It may be that of the current TransactionScope. The getter throws if there is
    /// a transaction that cannot be identified.
    /// </summary>
    public static AtomicAction? Action
    {
        get
        {
            if (Entered.Value is { } entered)
            {
                return entered as AtomicAction;
            }

            foreach (Func<AtomicAction?> source in Volatile.Read(ref _sources))
            {
                if (source() is { } action)
                {
                    return action;
                }
            }

            return null;
        }
    }

    /// <summary>The branch of the request that a Server is handling, or null.</summary>
    public static BranchContext? Branch => BranchEntry?.Use();

    /// <summary>Tells afterwards whether the running request has asked for its branch.</summary>
    internal static EnteredBranch? BranchEntry => Entered.Value as EnteredBranch;

    /// <summary>False where <see cref="Action"/> asks the sources.</summary>
    internal static bool IsEntered => Entered.Value is not null;

    /// <summary>Makes this transaction ambient, until the result is disposed of.</summary>
    public static IDisposable Enter(AtomicAction action)
    {
        ArgumentNullException.ThrowIfNull(action);
        return new Scope(action);
    }

    /// <summary>Makes this branch ambient, until the result is disposed of.</summary>
    public static IDisposable Enter(BranchContext branch)
    {
        ArgumentNullException.ThrowIfNull(branch);
        return new Scope(new EnteredBranch(branch));
    }

    /// <summary>Suppresses the ambient transaction, until the result is disposed of.</summary>
    public static IDisposable EnterNothing() => new Scope(Nothing);

    /// <summary>
    /// Adds a source of the ambient transaction. Sources are queried in the order in which they were added.
    /// </summary>
    public static void AddSource(Func<AtomicAction?> source)
    {
        ArgumentNullException.ThrowIfNull(source);
        Func<AtomicAction?>[] before;
        do
        {
            before = Volatile.Read(ref _sources);
        }
        while (Interlocked.CompareExchange(ref _sources, [.. before, source], before) != before);
    }

    /// <summary>Lets the sources answer again, for the rest of the calling asynchronous method.</summary>
    internal static void Clear() => Entered.Value = null;

    /// <summary>One request in a branch. A request that never asks for the branch does no work in it.</summary>
    internal sealed class EnteredBranch(BranchContext branch)
    {
        private volatile bool _isUsed;

        public bool IsUsed => _isUsed;

        public BranchContext Use()
        {
            _isUsed = true;
            return branch;
        }
    }

    private sealed class Scope : IDisposable
    {
        private readonly object? _before = Entered.Value;

        internal Scope(object entered) => Entered.Value = entered;

        public void Dispose() => Entered.Value = _before;
    }
}
