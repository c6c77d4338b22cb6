using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Begins the branches of a transaction that writes to a one-phase database, and rejects those for which that database
/// cannot decide (ADR 0035).
/// </summary>
internal sealed class OnePhaseChoice(AtomicAction action, XaDatabase database) : IOnePhaseChoice
{
    private volatile XaBranch? _branch;

    public string Database => database.Name;

    private XaBranch[] Others
    {
        get
        {
            lock (action.State.Lock)
            {
                return [.. action.Enlisted.All.OfType<XaBranch>().Where(one => one != _branch && !one.IsReadOnly)];
            }
        }
    }

    /// <summary>Begins the branch of a one-phase database.</summary>
    /// <exception cref="CcrRefusedException">The transaction could not be atomic.</exception>
    public static async ValueTask<XaBranch> BeginAsync(
        AtomicAction action, XaDatabase database, XaOpenOptions options, CancellationToken cancellation)
    {
        XaName name = new(action.Id, action.NewBranch(), action.Manager);
        if (options.Mode == BranchMode.ReadOnly)
        {
            return await XaBranch.BeginAsync(database, name, options, cancellation, action).ConfigureAwait(false);
        }

        OnePhaseChoice choice = new(action, database);
        choice.Choose();
        try
        {
            choice._branch =
                await XaBranch.BeginAsync(database, name, options, cancellation, action).ConfigureAwait(false);
            if (choice.Others is [var other, ..])
            {
                await choice.NumberForAsync(other.Database, cancellation).ConfigureAwait(false);
            }

            return choice._branch;
        }
        catch
        {
            if (choice._branch is { } begun)
            {
                await begun.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            }

            action.OnePhase = null;
            throw;
        }
    }

    /// <summary>The error for a service that would write to a one-phase database for its caller.</summary>
    public static CcrRefusedException RejectInService(BranchContext context, XaDatabase database)
    {
        Refusal why = new(RefusalCode.WrongState,
            $"{database.Name} is a one-phase database, and cannot commit atomically with the caller's transaction "
            + $"{context.Action}. Open it read-only, write to it in AfterCommit, or let the caller send a message.");
        context.Refuse(why);
        return new CcrRefusedException(why);
    }

    /// <summary>Begins a writing branch in a database that prepares.</summary>
    public async ValueTask<XaBranch> BeginOtherAsync(
        XaDatabase other, XaOpenOptions options, CancellationToken cancellation)
    {
        Admit(other);
        XaName name = new(action.Id, action.NewBranch(), action.Manager);
        name = _branch is null ? name : await NameAsync(name, other, cancellation).ConfigureAwait(false);
        return await XaBranch.BeginAsync(other, name, options, cancellation, action).ConfigureAwait(false);
    }

    public void Admit(IApplicationBranch branch)
    {
        if (branch == _branch || branch.IsReadOnly)
        {
            return;
        }

        XaBranch other = branch as XaBranch ?? throw Reject(
            new(branch.Database, "Only the manager's log can decide for that resource. Use two transactions."));
        Admit(other.Where);
        if (!other.Where.Dialect.NamesAtPrepare && _branch?.DecidesFor(other) != true)
        {
            throw Reject(new(other.Database,
                $"{other.Where.Dialect.Product} names a branch when it begins, and that name must lead recovery to "
                + $"{Database}. Open {Database} first."));
        }
    }

    public CcrRefusedException Reject(LogUse use) => Reject(RefusalCode.WrongState, use);

    public async ValueTask<Refusal?> NameBranchesAsync(CancellationToken cancellation)
    {
        try
        {
            foreach (XaBranch other in _branch is null ? [] : Others)
            {
                if (other.Where.Dialect.NamesAtPrepare && !_branch!.DecidesFor(other))
                {
                    other.TwoPhase!.SetName(
                        await NameAsync(other.Name, other.Where, cancellation).ConfigureAwait(false));
                }
            }

            return null;
        }
        catch (Exception e) when (e is CcrException or OperationCanceledException)
        {
            return (e as CcrRefusedException)?.Refusal ?? new Refusal(RefusalCode.RetryLater, e.Message);
        }
    }

    private void Choose()
    {
        lock (action.State.Lock)
        {
            if (action.OnePhase is { } first)
            {
                throw first.Reject(new(Database,
                    "Neither can prepare. Declare one of them read-only (readOnly: true, or BranchMode.ReadOnly), or "
                    + "write to it in a transaction of its own."));
            }

            if (action.LogUse is not null || !action.AtManager.IsUnknown)
            {
                throw Reject(action.LogUse ?? LogUse.OfServer(string.Join(", ", action.Places.Keys)));
            }

            foreach (IApplicationBranch branch in action.Enlisted.All)
            {
                Admit(branch);
            }

            action.OnePhase = this;
        }
    }

    private void Admit(XaDatabase other)
    {
        string? advice = other switch
        {
            { IsTenant: true } => "Only the manager's log decides for a tenant's database. Use two transactions.",
            { DecidedBy: { } named } =>
                $"It has DecidedBy = {named.Name}. Add it with AddPostgreSql or AddMariaDb instead.",
            { Registration: null or { IsLeftToOperator: true } } =>
                "The manager may not know it. Add it with AddPostgreSql or AddMariaDb.",
            _ when !other.SharesDecisions || !database.SharesDecisions =>
                $"{Database} must store the decision. Remove DecideInLog, or DatabasesDecide=false.",
            _ when action.Client != database.Client =>
                $"The transaction's manager does not know {Database}. Begin it with the CcrRuntime of that database.",
            _ => null,
        };
        if (advice is not null)
        {
            throw Reject(new(other.Name, advice));
        }
    }

    private async ValueTask<XaName> NameAsync(XaName name, XaDatabase other, CancellationToken cancellation)
    {
        ulong number = await NumberForAsync(other.Name, cancellation).ConfigureAwait(false);
        try
        {
            ulong? origin = action.AtManager.Standalone is not { } identity ? null : await identity
                .ListAsync(database.Registration?.Definition, number, other.Registration!.Definition, cancellation)
                .ConfigureAwait(false);
            return name with { DecidedBy = database.Decider.InNames(number), DeciderOrigin = origin };
        }
        catch (IOException e)
        {
            throw new CcrManagerLostException($"{action.AtManager.WhyNoLog} {other.Name}: {e.Message}", e);
        }
    }

    private async ValueTask<ulong> NumberForAsync(string other, CancellationToken cancellation)
    {
        DeciderState state =
            _branch!.OnePhase?.Decider ?? await database.Decider.RequireAsync(cancellation).ConfigureAwait(false);
        return state.Number != 0 ? state.Number : throw Reject(
            state.IsTransient ? RefusalCode.RetryLater : RefusalCode.WrongState,
            new(other, $"It cannot store the decision. {state.WhyNot}"));
    }

    private CcrRefusedException Reject(RefusalCode code, LogUse use)
    {
        Refusal why = new(
            code, $"{Database} is a one-phase database, and cannot commit atomically with {use.Name}. {use.Advice}");
        action.State.TryMarkRollbackOnly(why);
        return new CcrRefusedException(why);
    }
}
