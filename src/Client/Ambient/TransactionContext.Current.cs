using System.Diagnostics.CodeAnalysis;
using System.Transactions;

namespace Ccr.Client;

/// <content>
/// The only reader of ambient state (eng/OneTransaction.targets). A transaction entered through CcrAmbient takes
/// precedence over the TransactionScope. An inner scope with Suppress hides it, and in a handler's RunAsync so does one
/// with RequiresNew. A task that outlives its request stays in the branch until that has voted or ended.
/// </content>
internal abstract partial class TransactionContext
{
    private static readonly AsyncLocal<Entry?> Entries = new();
    private static readonly AsyncLocal<Subordinate?> Endpoints = new();
    private static Func<AtomicAction?>[] s_sources = [];

    /// <summary>The map from scopes to actions. Null until Ccr takes part in scopes.</summary>
    public static IScopeActions? Scopes { get; set; }

    /// <summary>The current transaction, or null. Ccr joins the current scope if it has not done so yet.</summary>
    public static TransactionContext? Current => CurrentEntry is { } entry ? entry.Use() : FromSources()?.Context;

    /// <summary>The current transaction, but null in a scope that Ccr has not joined.</summary>
    public static TransactionContext? Begun => CurrentEntry is { } entry ? entry.Use()
        : Scope is { } scope ? Scopes?.Find(scope)?.Context
        : null;

    /// <summary>
    /// The transaction whose retry would repeat the running code, or null. Reading it joins no scope, does not count as
    /// a use of a branch, and never throws.
    /// </summary>
    public static TransactionContext? Open => CurrentEntry is not { } entry
        ? ScopeOrNull is { } scope ? Scopes?.FindOpen(scope)?.Context : null
        : entry.Context is Root { Action.State.IsOpen: false } ? null : entry.Context;

    /// <summary><see cref="Scope"/>, but null between Complete and Dispose.</summary>
    public static Transaction? ScopeOrNull
    {
        get
        {
            try
            {
                return Scope;
            }
            catch (InvalidOperationException)
            {
                return null;
            }
        }
    }

    /// <summary>The entered action, or the branch of a service's request. Null in a plain scope.</summary>
    public static TransactionContext? Entered => CurrentEntry?.Use();

    /// <summary>The branch of a service's request. Reading it does not count as a use.</summary>
    public static Subordinate? Request => CurrentEntry?.Context as Subordinate;

    /// <summary>True in an entered action, and in a service's request.</summary>
    public static bool IsEntered => CurrentEntry is not null;

    /// <summary>True in any transaction. Reading this property does not make Ccr join a scope.</summary>
    public static bool IsActive => Scope is not null || Current is not null;

    /// <summary>The transaction of the current TransactionScope or RunAsync, unless it stands for a branch.</summary>
    /// <exception cref="InvalidOperationException">The scope is between Complete and Dispose.</exception>
    public static Transaction? Scope => IsInHandlerRun ? null : DriverScope;

    /// <summary>The transaction that drivers and other libraries see.</summary>
    /// <exception cref="InvalidOperationException">The scope is between Complete and Dispose.</exception>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "This is the one reader.")]
    public static Transaction? DriverScope => Transaction.Current;

    /// <summary>True in the work of a handler's RunAsync, where <see cref="DriverScope"/> is the branch.</summary>
    public static bool IsInHandlerRun => HandlerRun is not null;

    /// <summary>The scope of a handler's RunAsync, if the running code works in it.</summary>
    public static HandlerScope? HandlerRun => CurrentEntry?.Run;

    /// <summary>The fence of the branch that the running code has outlived, or null.</summary>
    public static AttemptFence? OutlivedBranch =>
        Entries.Value?.Context is Subordinate { IsOver: true } request ? request.Branch.Fence : null;

    /// <summary>True in the endpoint of a joined request, and in the tasks that it starts.</summary>
    public static bool IsInEndpoint => Endpoints.Value is { } request && request == Request;

    /// <summary>True in the middleware around the endpoint of a joined request, outside RunAsync.</summary>
    public static bool IsInMiddleware =>
        CurrentEntry is { Run: null, Context: Subordinate { HasEndpoint: true } request } && Endpoints.Value != request;

    /// <summary>
    /// True in a scope that has created a transaction after an action or a branch was entered, outside RunAsync. .NET
    /// does not tell whether that scope was meant to join (Required), or to be separate (RequiresNew).
    /// </summary>
    public static bool IsInUnclearScope => CurrentEntry is { Run: null } entry
        && CurrentScope.Find().Scope is { } scope && scope != entry.OuterScope;

    private static Entry? CurrentEntry =>
        Entries.Value is { Context: not Subordinate { IsOver: true }, IsCurrent: true } entry ? entry : null;

    /// <summary><see cref="Current"/> for work in a database, which selects one of several runtimes.</summary>
    public static TransactionContext? CurrentFor(object database) =>
        (!IsEntered && Scope is { } scope ? Scopes?.Join(scope, database)?.Context : null) ?? Current;

    /// <summary>Makes a transaction current until the result is disposed of.</summary>
    public static IDisposable Enter(TransactionContext context) =>
        Entries.Value = new Entry(context, IsInHandlerRun ? Suppress() : null);

    /// <summary>Hides every transaction until the result is disposed of.</summary>
    public static IDisposable EnterNothing()
    {
        Nothing nothing = new(Entries.Value, Suppress());
        Entries.Value = null;
        return nothing;
    }

    /// <summary>Marks the rest of the calling asynchronous method as the endpoint of a request.</summary>
    public static void EnterEndpoint(Subordinate request) => Endpoints.Value = request;

    /// <summary>Binds a scope to the branch, for the rest of the calling asynchronous method.</summary>
    public static void EnterRun(Subordinate request, HandlerScope run)
    {
        Entries.Value = new Entry(request, suppression: null) { Run = run };
        request.Branch.Fence.AddScope();
    }

    /// <summary>Leaves an entered transaction, for the rest of the calling asynchronous method.</summary>
    public static void Clear() => Entries.Value = IsEntered || Entries.Value?.Context is Root ? null : Entries.Value;

    /// <summary>The identities of the transactions that the running code has suspended with an inner scope.</summary>
    public static IEnumerable<object> FindSuspended()
    {
        IEnumerable<object> actions = Scopes?.FindSuspended() ?? [];
        return Entries.Value is { IsSuspended: true } entry ? actions.Append(entry.Context.Identity) : actions;
    }

    /// <summary><see cref="Open"/>, and the transactions around it that RequiresNew has suspended.</summary>
    public static IEnumerable<TransactionContext> FindRepeating() => CurrentScope.Transactions()
        .TakeWhile(static scope => scope is not null)
        .Select(static scope => Entries.Value is { Run: { } run } entry && run.Has(scope!)
            ? entry.Context
            : Scopes?.FindOpen(scope!)?.Context)
        .Prepend(Open).OfType<TransactionContext>();

    /// <inheritdoc cref="CcrAmbient.AddSource"/>
    public static void AddSource(Func<AtomicAction?> source)
    {
        Func<AtomicAction?>[] before;
        do
        {
            before = Volatile.Read(ref s_sources);
        }
        while (Interlocked.CompareExchange(ref s_sources, [.. before, source], before) != before);
    }

    private static AtomicAction? FromSources()
    {
        foreach (Func<AtomicAction?> source in Volatile.Read(ref s_sources))
        {
            if (source() is { } action)
            {
                return action;
            }
        }

        return null;
    }

    private static TransactionScope Suppress() =>
        new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);

    /// <param name="context">The entered transaction.</param>
    /// <param name="suppression">Hides the scope of a handler's RunAsync from drivers too.</param>
    private sealed class Entry(TransactionContext context, TransactionScope? suppression) : IDisposable
    {
        private readonly Entry? _outer = Entries.Value;
        private readonly object? _scopeKey = CurrentScope.Key;

        public TransactionContext Context => context;

        public HandlerScope? Run { get; init; }

        public TransactionScope? OuterScope { get; } = CurrentScope.Find().Scope;

        /// <summary>False in an inner scope that hides this entry, and in a task that has outlived one.</summary>
        public bool IsCurrent => Run?.IsCurrent ?? (CurrentScope.Find().Scope is null
            ? CurrentScope.Key is not { } key || key == _scopeKey
            : !CurrentScope.Transactions(inside: OuterScope).Contains(null));

        /// <summary>True if an inner scope hides a branch whose request waits for that scope.</summary>
        public bool IsSuspended => Run?.IsSuspended
            ?? (context is Subordinate { HasEnded: false } && CurrentScope.Find().Scope is not null && !IsCurrent);

        public TransactionContext Use()
        {
            (context as Subordinate)?.IsUsed = true;
            return context;
        }

        public void Dispose()
        {
            Entries.Value = _outer;
            (context as Subordinate)?.End();
            suppression?.Dispose();
        }
    }

    private sealed class Nothing(Entry? outer, TransactionScope suppression) : IDisposable
    {
        public void Dispose()
        {
            suppression.Dispose();
            Entries.Value = outer;
        }
    }
}
