using System.Diagnostics.CodeAnalysis;
using System.Transactions;

namespace Ccr.Client.Ambient;

/// <summary>
/// Where the running code works: the answer of <see cref="TransactionContext.Locate"/>. Ask again after an await, or
/// after a scope has begun or ended.
/// </summary>
/// <remarks>
/// The case <see cref="Transaction"/> is the root: RunAsync or a TransactionScope, with nothing entered. Ccr may not
/// have joined it yet. Each statement asks for its place, so the root and <see cref="None"/> allocate nothing.
/// </remarks>
internal union WorkPlace(WorkPlace.None, Transaction, WorkPlace.CompletedScope, WorkPlace.Outlived, WorkPlace.Entered)
{
    /// <summary>The transaction of the current TransactionScope or RunAsync, unless it stands for a branch.</summary>
    /// <exception cref="InvalidOperationException">The scope is between Complete and Dispose.</exception>
    public Transaction? Scope => this is HandlerRun ? null : DriverScope;

    /// <summary>The transaction that drivers and other libraries see.</summary>
    /// <exception cref="InvalidOperationException">The scope is between Complete and Dispose.</exception>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It is part of the one query.")]
    public Transaction? DriverScope => this switch
    {
        None => null,
        Transaction scope => scope,
        CompletedScope or Outlived or Entered => Transaction.Current,
    };

    /// <summary>The branch of a service's request. Reading it does not count as a use.</summary>
    public TransactionContext.Subordinate? Request => this is InRequest place ? place.Request : null;

    /// <summary>True in any transaction. It makes Ccr join no scope, but counts as a use of a branch.</summary>
    /// <exception cref="InvalidOperationException">The scope is between Complete and Dispose.</exception>
    public bool IsActive => Scope is not null || Find() is not null;

    /// <summary>The transaction to work in, or null. Ccr joins the current scope if it has not done so yet.</summary>
    public TransactionContext? Join()
    {
        if (this is Entered entered)
        {
            return entered.Use();
        }

        return TransactionContext.Scopes is { } scopes && Scope is { } scope
            ? scopes.Join(scope, database: null)?.Context
            : null;
    }

    /// <summary>The same, but null in a scope that Ccr has not joined.</summary>
    public TransactionContext? Find()
    {
        if (this is Entered entered)
        {
            return entered.Use();
        }

        return Scope is { } scope ? TransactionContext.Scopes?.Find(scope)?.Context : null;
    }

    /// <summary>
    /// The transaction whose retry would repeat the running code, or null. It joins no scope, does not count as a use
    /// of a branch, and never throws.
    /// </summary>
    public TransactionContext? FindOpen() => this switch
    {
        Transaction scope => TransactionContext.Scopes?.FindOpen(scope)?.Context,
        Outlived { Scope: { } scope } => TransactionContext.Scopes?.FindOpen(scope)?.Context,
        None or CompletedScope or Outlived => null,
        InAction { Root.Action.State.IsOpen: false } => null,
        Entered entered => entered.Context,
    };

    /// <summary>Outside every transaction, or in a scope with Suppress.</summary>
    internal sealed record None
    {
        public static None Instance { get; } = new();
    }

    /// <summary>At the root, in a scope between Complete and Dispose. .NET hides its transaction there.</summary>
    internal sealed record CompletedScope;

    /// <summary>A task that a request has left behind, after its branch has voted or ended.</summary>
    /// <param name="Fence">The fence of that branch.</param>
    /// <param name="Scope">The transaction of the task's own scope, which is a root. Null if it has none.</param>
    internal sealed record Outlived(AttemptFence Fence, Transaction? Scope);

    /// <summary>In a transaction that was entered through CcrAmbient. It takes precedence over a scope.</summary>
    /// <param name="Context">That transaction. Reading it does not count as a use.</param>
    internal closed record Entered(TransactionContext Context)
    {
        /// <summary>
        /// True in a scope that has created a transaction since the entry, outside RunAsync. .NET does not tell whether
        /// that scope was meant to join (Required), or to be separate (RequiresNew).
        /// </summary>
        public bool HasUnclearScope { get; init; }

        /// <summary>Returns the transaction, and notes that a request may have done work in it.</summary>
        public TransactionContext Use()
        {
            (Context as TransactionContext.Subordinate)?.IsUsed = true;
            return Context;
        }
    }

    /// <summary>In an action that was begun in this process, and then entered.</summary>
    internal sealed record InAction(TransactionContext.Root Root) : Entered(Root);

    /// <summary>In a request that has joined its caller's transaction.</summary>
    internal closed record InRequest(TransactionContext.Subordinate Request) : Entered(Request)
    {
        /// <summary>True in the endpoint that the request was routed to, and in the tasks that it starts.</summary>
        public bool IsInEndpoint { get; init; }
    }

    /// <summary>In the handler of a request, outside RunAsync.</summary>
    internal sealed record Handler(TransactionContext.Subordinate Request) : InRequest(Request);

    /// <summary>In the middleware around the endpoint of a request, outside RunAsync.</summary>
    internal sealed record Middleware(TransactionContext.Subordinate Request) : InRequest(Request);

    /// <summary>In the work of a request's RunAsync, whose .NET transaction stands for the branch.</summary>
    internal sealed record HandlerRun(TransactionContext.Subordinate Request, HandlerScope Run) : InRequest(Request);
}
