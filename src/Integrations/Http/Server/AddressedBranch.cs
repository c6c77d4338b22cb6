using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <summary>
/// Remembers the branch that a request addresses. Each caller begins its own branch at a service, but all requests of a
/// transaction work in the first branch there. A service that is an ancestor of the first branch need not be an
/// ancestor of the request's own branch. A call to that service then starts from the request's own branch, which avoids
/// a cycle.
/// </summary>
internal static class AddressedBranch
{
    private static readonly AsyncLocal<BranchContext?> Current = new();

    /// <summary>Records the request's own branch for the calling async method, unless that is the first one.</summary>
    /// <returns>
    /// False if the branch in which this caller's earlier requests worked has closed. Only that branch could detect a
    /// duplicate.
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
