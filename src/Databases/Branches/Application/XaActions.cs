using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Resources.Xa;

/// <summary>Opens database connections that take part in a transaction.</summary>
public static class XaActions
{
    /// <summary>
    /// Returns a connection that is a branch of the transaction. Every call for the same database returns the same
    /// connection. The transaction closes it.
    /// </summary>
    /// <param name="action">The transaction.</param>
    /// <param name="database">The database.</param>
    /// <param name="options">The isolation level and mode. Only the first call sets them.</param>
    /// <param name="cancellation">Cancels the wait for a connection.</param>
    /// <exception cref="CcrRefusedException">The transaction is rolled back or rollback-only.</exception>
    /// <exception cref="InvalidOperationException">
    /// The transaction has ended, or the branch has begun with a weaker isolation level.
    /// </exception>
    public static async ValueTask<XaConnection> OpenAsync(
        this AtomicAction action, XaDatabase database, XaOpenOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(action);
        ArgumentNullException.ThrowIfNull(database);
        XaConnection? connection = (action.Find(database.Name) as XaBranch)?.Connection;
        if (connection is null)
        {
            WorkNeeds.Current?.Add(
                options?.Mode == BranchMode.ReadOnly ? NeedKind.Database : NeedKind.Writes, database.Name);
            connection = database.SessionKey is null ? null : await SharedSession
                .OpenAsync(action, database, OptionsFor(database, options), cancellation).ConfigureAwait(false);
            connection ??= ((XaBranch)await action.FindOrAddAsync(new Opening(action, database, options), cancellation)
                .ConfigureAwait(false)).Connection;
        }

        if (options is { Isolation: not IsolationLevel.Unspecified })
        {
            await connection.RequireLevelAsync(options.Isolation, cancellation).ConfigureAwait(false);
        }

        await SocketThread.LeaveAsync();
        return connection;
    }

    /// <summary>Returns a connection that takes part in a Server's branch of its caller's transaction.</summary>
    /// <exception cref="CcrManagerLostException">
    /// The connection to the manager was lost. The branch is rolled back.
    /// </exception>
    /// <exception cref="CcrRefusedException">The branch is prepared or finished.</exception>
    /// <exception cref="InvalidOperationException">The branch has begun with a weaker isolation level.</exception>
    public static async ValueTask<XaConnection> OpenAsync(
        this BranchContext context, XaDatabase database, XaOpenOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(database);
        options = OptionsFor(database, options);
        if (database.IsOnePhase && options.Mode != BranchMode.ReadOnly && context.Find(database.Name) is null)
        {
            throw OnePhaseChoice.RejectInService(context, database);
        }

        if (database.Registration is { } registration)
        {
            await registration.EnsureAsync(context, cancellation).ConfigureAwait(false);
        }

        WorkPlace place = TransactionContext.Locate();
        TransactionContext.Subordinate? request = place.Request is { } own && own.Branch == context ? own : null;
        if (request is not null && place is WorkPlace.HandlerRun { Run: var run }
            && !options.Isolation.Satisfies(run.Level))
        {
            options = options with { Isolation = run.Level };
        }

        if (options.Isolation != IsolationLevel.Unspecified && context.Find(database.Name) is XaBranch earlier
            && await earlier.CanYieldToAsync(options.Isolation, cancellation).ConfigureAwait(false))
        {
            options = earlier.IsReadOnly ? options : options with { Mode = earlier.Mode }; // later requests may write
            context.Retire(earlier);
        }

        XaBranch branch =
            (XaBranch)await context.FindOrAddAsync(database.Name, BeginAsync, cancellation).ConfigureAwait(false);
        await branch.RequireLevelAsync(options.Isolation, branch.Connection, cancellation).ConfigureAwait(false);
        branch.Request = request;
        await SocketThread.LeaveAsync();
        return branch.Connection;

        async Task<IApplicationBranch> BeginAsync(CancellationToken stop)
        {
            try
            {
                return await XaBranch.BeginAsync(
                    database, XaBranch.NameOf(context, context.NewBranch()), options, stop, context: context)
                    .ConfigureAwait(false);
            }
            catch (Exception e)
            {
                context.NoteError(e);
                throw;
            }
        }
    }

    /// <summary>
    /// Returns a connection that takes part in the ambient transaction or branch (<see cref="CcrAmbient"/>).
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no ambient transaction.</exception>
    public static ValueTask<XaConnection> OpenAsync(
        this XaDatabase database, XaOpenOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        UnclearScope.Check(database.Name);
        return TransactionFor(database) switch
        {
            TransactionContext.Root root => OfScopeAsync(root.Action.OpenAsync(database, options, cancellation)),
            TransactionContext.Subordinate request => request.Branch.OpenAsync(database, options, cancellation),
            _ => throw new InvalidOperationException(
                $"No transaction is entered here: enter one (CcrAmbient.Enter), or open {database.Name} "
                + "without one."),
        };
    }

    /// <summary>
    /// Creates a closed connection. Each time it is opened, it joins the current TransactionScope, the ambient
    /// transaction, or the transaction of a service's caller. Outside these it is an ordinary connection. The caller
    /// disposes of it. For EF Core, use UseCcr of Ccr.EntityFrameworkCore.
    /// </summary>
    public static DbConnection CreateConnection(this XaDatabase database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return JoiningConnection.To(database);
    }

    /// <summary>
    /// A source of connections like those of <see cref="CreateConnection"/>, for libraries that take a DbDataSource. It
    /// uses the pool of <see cref="XaDatabase.Source"/>, and needs no disposal.
    /// </summary>
    public static DbDataSource CreateDataSource(this XaDatabase database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return new JoiningDataSource(database);
    }

    /// <summary>The current transaction. The database's runtime is started first, so that it can join.</summary>
    internal static TransactionContext? TransactionFor(XaDatabase database)
    {
        WorkPlace place = TransactionContext.Locate();
        if (place is WorkPlace.Entered entered)
        {
            return entered.Use();
        }

        DatabaseHost.Of(database)?.Start();
        return place.Scope is { } scope ? TransactionContext.Scopes?.Join(scope, database)?.Context : null;
    }

    /// <summary>An action that nobody has entered is the current scope's, in which libraries will enlist.</summary>
    private static async ValueTask<XaConnection> OfScopeAsync(ValueTask<XaConnection> opening)
    {
        WorkPlace place = TransactionContext.Locate();
        Transaction? scope = place is WorkPlace.Entered ? null : place.Scope;
        XaConnection connection = await opening.ConfigureAwait(false);
        connection.Scope ??= scope;
        return connection;
    }

    private static XaOpenOptions OptionsFor(XaDatabase database, XaOpenOptions? asked) => database.IsReadOnly
        ? (asked ?? XaOpenOptions.Default) with { Mode = BranchMode.ReadOnly }
        : asked ?? XaOpenOptions.Default;

    private static async ValueTask<XaBranch> BeginTwoPhaseAsync(
        AtomicAction action, XaDatabase database, XaOpenOptions asked, CancellationToken cancellation)
    {
        XaDatabase? decider = database.Choice.For(action, asked.Mode);
        await (decider?.Decider.WaitAsync(action, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        decider?.Decider.SayWhyNot(action.Client);
        return action.AtManager.Standalone is null
            ? await XaBranch.BeginAsync(
                database, XaBranch.NameOf(action, action.NewBranch(), decider), asked, cancellation, action)
                .ConfigureAwait(false)
            : await StandaloneBranch.BeginAsync(action, database, decider, asked, cancellation).ConfigureAwait(false);
    }

    private sealed class Opening(AtomicAction action, XaDatabase database, XaOpenOptions? options)
        : BranchOpening(action, database.Name)
    {
        protected override async ValueTask<IApplicationBranch> BeginAsync(CancellationToken cancellation)
        {
            Action.State.Watch?.Connecting = Name;
            try
            {
                if (database.Registration is { } registration && Action.AtManager.Standalone is null)
                {
                    await registration.EnsureAsync(Action.Client, cancellation).ConfigureAwait(false);
                }

                XaOpenOptions asked = OptionsFor(database, options);
                if (asked.Isolation == IsolationLevel.Unspecified && Action.Isolation != asked.Isolation)
                {
                    asked = asked with { Isolation = Action.Isolation };
                }

                return database.IsOnePhase
                    ? await OnePhaseChoice.BeginAsync(Action, database, asked, cancellation).ConfigureAwait(false)
                    : Action.OnePhase is OnePhaseChoice onePhase && asked.Mode != BranchMode.ReadOnly
                        ? await onePhase.BeginOtherAsync(database, asked, cancellation).ConfigureAwait(false)
                    : await BeginTwoPhaseAsync(Action, database, asked, cancellation).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                Action.State.Watch?.Note(Name, e);
                throw;
            }
            finally
            {
                Action.State.Watch?.Connecting = null;
            }
        }
    }
}
