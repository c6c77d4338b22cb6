using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <summary>
/// All requests of a transaction work in its first branch at a service, but each caller begins a branch of its own. A
/// service that is above the first branch need not be above the request's own one, and may then be called from there.
/// </summary>
internal static class AddressedBranch
{
    private static readonly AsyncLocal<BranchContext?> Current = new();

    /// <summary>Records the request's own branch for the calling async method, unless that is the first one.</summary>
    /// <returns>
    /// False if the branch in which this caller's requests worked has closed. Only that one could detect a duplicate.
    /// </returns>
    public static bool TryEnter(CcrServer server, RequestContext context, BranchContext first)
    {
        BranchContext? own = first;
        if (!context.Branch.Equals(first.Branch))
        {
            Current.Value = own = server.Find(context.Action, context.Branch);
        }

        return context.Request is null || (own?.Tag as BranchRequests)?.TryWorkIn(first) == true;
    }

    /// <summary>Begins a branch at another service, for a request that works in <paramref name="first"/>.</summary>
    public static async Task<ServerPlace> OpenBelowAsync(
        BranchContext first, string server, CancellationToken cancellation)
    {
        try
        {
            return await first.TransOpenSubAsync(server, cancellation).ConfigureAwait(false);
        }
        catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.Cycle
            && Current.Value is { } own && own.Action.Equals(first.Action))
        {
            return await own.TransOpenSubAsync(server, cancellation).ConfigureAwait(false);
        }
    }
}
