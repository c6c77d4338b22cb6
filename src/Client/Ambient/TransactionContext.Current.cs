using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client.Ambient;

namespace Ccr.Client;

/// <content>
/// The only reader of ambient state (eng/OneTransaction.targets). A transaction entered through CcrAmbient takes
/// precedence over the TransactionScope. An inner scope with Suppress hides it, and in a handler's RunAsync so does one
/// with RequiresNew. A task that outlives its request stays in the branch until that has voted or ended.
/// </content>
internal closed partial class TransactionContext
{
    private static readonly AsyncLocal<Entry?> Entries = new();
    private static readonly AsyncLocal<Subordinate?> Endpoints = new();

    /// <summary>The map from scopes to actions. Null while no runtime takes part in scopes.</summary>
    public static IScopeActions? Scopes { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Tells where the running code works. It joins no scope, does not count as a use of a branch, and never throws.
    /// </summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "This is the one query.")]
    public static WorkPlace Locate()
    {
        AttemptFence? outlived = null;
        Entry? entry = Entries.Value;
        if (entry?.Context is Subordinate { IsOver: true } request)
        {
            outlived = request.Branch.Fence;
        }
        else if (entry?.FindPlace() is { } entered)
        {
            return entered;
        }

        Transaction? scope;
        try
        {
            scope = Transaction.Current;
        }
        catch (InvalidOperationException)
        {
            return outlived is null ? new WorkPlace.CompletedScope() : new WorkPlace.Outlived(outlived, Scope: null);
        }

        if (outlived is not null)
        {
            return new WorkPlace.Outlived(outlived, scope);
        }

        return scope is null ? WorkPlace.None.Instance : scope;
    }

    /// <summary>Makes a transaction current until the result is disposed of.</summary>
    public static IDisposable Enter(TransactionContext context) =>
        Entries.Value = new Entry(context, Locate() is WorkPlace.HandlerRun ? Suppress() : null);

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
    public static void EnterRun(Subordinate request, HandlerScope run) =>
        Entries.Value = new Entry(request, suppression: null) { Run = run };

    /// <summary>Leaves an entered transaction, for the rest of the calling asynchronous method.</summary>
    public static void Clear() =>
        Entries.Value = Locate() is WorkPlace.Entered || Entries.Value?.Context is Root ? null : Entries.Value;

    /// <summary>The identities of the transactions that the running code has suspended with an inner scope.</summary>
    public static IEnumerable<object> FindSuspended()
    {
        IEnumerable<object> actions = Scopes?.FindSuspended() ?? [];
        return Entries.Value is { IsSuspended: true } entry ? actions.Append(entry.Context.Identity) : actions;
    }

    /// <summary>The open transaction, and the transactions around it that RequiresNew has suspended.</summary>
    public static IEnumerable<TransactionContext> FindRepeating() => CurrentScope.Transactions()
        .TakeWhile(static scope => scope is not null)
        .Select(static scope => Entries.Value is { Run: { } run } entry && run.Has(scope!)
            ? entry.Context
            : Scopes?.FindOpen(scope!)?.Context)
        .Prepend(Locate().FindOpen()).OfType<TransactionContext>();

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

        /// <summary>True if an inner scope hides a branch whose request waits for that scope.</summary>
        public bool IsSuspended => Run?.IsSuspended
            ?? (context is Subordinate { HasEnded: false } && CurrentScope.Find().Scope is { } scope
                && IsHiddenIn(scope));

        /// <summary>Null in an inner scope that hides this entry, and in a task that has outlived one.</summary>
        public WorkPlace.Entered? FindPlace()
        {
            bool isInEndpoint = Endpoints.Value == context;
            if (Run is { } run)
            {
                return run.IsCurrent
                    ? new WorkPlace.HandlerRun((Subordinate)context, run) { IsInEndpoint = isInEndpoint }
                    : null;
            }

            TransactionScope? scope = CurrentScope.Find().Scope;
            if (IsHiddenIn(scope))
            {
                return null;
            }

            bool isUnclear = scope is not null && scope != OuterScope;
            return context switch
            {
                Root root => new WorkPlace.InAction(root) { HasUnclearScope = isUnclear },
                Subordinate { HasEndpoint: true } request when !isInEndpoint =>
                    new WorkPlace.Middleware(request) { HasUnclearScope = isUnclear },
                Subordinate request =>
                    new WorkPlace.Handler(request) { HasUnclearScope = isUnclear, IsInEndpoint = isInEndpoint },
            };
        }

        public void Dispose()
        {
            Entries.Value = _outer;
            (context as Subordinate)?.End();
            suppression?.Dispose();
        }

        private bool IsHiddenIn(TransactionScope? innermost) => innermost is null
            ? CurrentScope.Key is { } key && key != _scopeKey
            : CurrentScope.Transactions(inside: OuterScope).Contains(null);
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
