using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>Queries the manager whether transactions have ended in all their branches, at any node.</summary>
internal static class CompletionQuery
{
    /// <summary>
    /// How long to wait for confirmations. A service confirms within milliseconds, and a dead service must not block
    /// its callers.
    /// </summary>
    public const int ConfirmTimeoutMs = 2_000;

    /// <summary>
    /// Returns the transactions that have ended within the wait. The list is empty if no manager responds.
    /// </summary>
    public static async Task<IReadOnlyList<Completion>> AskAsync(
        CcrClient client, IReadOnlyList<AtomicActionId> actions, int waitMs, CancellationToken cancellation)
    {
        try
        {
            ManagerSession session = await client.SessionAsync(cancellation).ConfigureAwait(false);
            return await AskAsync(session, actions, waitMs, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (IsNoResponse(e))
        {
            return [];
        }
    }

    /// <summary>True if all branches of a committed transaction confirm soon, and without damage.</summary>
    public static async Task<bool> IsConfirmedAsync(AtomicAction action, CancellationToken cancellation)
    {
        try
        {
            return action.AtManager.Session is { IsLost: false } session
                && await AskAsync(session, [action.Id], ConfirmTimeoutMs, cancellation).ConfigureAwait(false)
                    is [{ Kind: CompletionKind.Committed }];
        }
        catch (Exception e) when (IsNoResponse(e))
        {
            return false;
        }
    }

    /// <summary>
    /// Returns the error for a rollback that has left some work behind in a Server, or null. A Client with databases of
    /// its own hears of the rollback before the Servers have ended it, so this call waits for them briefly.
    /// </summary>
    public static async Task<Refusal?> KeptByServersAsync(AtomicAction action, CancellationToken cancellation)
    {
        if (!action.AtManager.HasServers || action.State.Outcome is not { IsCommitted: false, Damages: var damages })
        {
            return null;
        }

        try
        {
            if (damages.Count == 0 && action.AtManager.Session is { IsLost: false } session
                && await AskAsync(session, [action.Id], ConfirmTimeoutMs, cancellation).ConfigureAwait(false)
                    is [{ Kind: CompletionKind.Damaged }])
            {
                damages = [.. (await ActionsAsync(action.Client, action.Id, cancellation).ConfigureAwait(false))
                    .Items.SelectMany(one => one.Damages)];
            }
        }
        catch (Exception e) when (IsNoResponse(e))
        {
            // The Server's node still reports the damage.
        }

        return damages.FirstOrDefault(one => one is { Kind: DamageKind.Mix, Taken: DamageTaken.Unknown }) is { } kept
            ? new Refusal(RefusalCode.EffectOutside, kept.Text)
            : null;
    }

    public static async Task<Actions> ActionsAsync(
        CcrClient client, AtomicActionId action, CancellationToken cancellation) =>
        await client.Questions.AskAsync<Actions, AskActions>(
            reference => new(reference, action, Held: false, 1), cancellation).ConfigureAwait(false);

    private static bool IsNoResponse(Exception e) =>
        e is IOException or CcrException or SessionLostException or ObjectDisposedException
            or OperationCanceledException;

    private static async Task<IReadOnlyList<Completion>> AskAsync(
        ManagerSession session, IReadOnlyList<AtomicActionId> actions, int waitMs, CancellationToken cancellation) =>
        (await session.RequestAsync(new AskCompletion(session.NextReference(), actions, waitMs), cancellation)
            .ConfigureAwait(false) as Completions)?.Items ?? [];
}
