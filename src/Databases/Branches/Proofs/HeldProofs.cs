using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>The open proofs that an application holds for its callers and services, in its own databases.</summary>
internal sealed class HeldProofs
{
    private readonly ProofKeeper _keeper;
    private readonly SharedRun<bool> _storing;
    private readonly Dictionary<(ushort, uint, bool), CommitProof> _due = [], _stored = [];

    public HeldProofs(ProofKeeper keeper) => (_keeper, _storing) = (keeper, new(StoreAsync));

    /// <summary>Returns true when a database has these proofs, or later ones of their series.</summary>
    public Task<bool> AddAsync(CommitProof[] proofs)
    {
        lock (_due)
        {
            foreach (CommitProof proof in proofs.Where(one => !_due.GetValueOrDefault(one.Series).Replaces(one)))
            {
                _due[proof.Series] = proof;
            }
        }

        return proofs is [] ? Task.FromResult(false) : _storing.NextAsync();
    }

    /// <summary>Deletes the proofs that have ended, and returns the others. Any replica may have stored them.</summary>
    public async Task<CommitProof[]> ReadAsync(Func<CommitProof, bool> hasEnded, CancellationToken cancel)
    {
        List<CommitProof> open = [];
        foreach (XaDatabase holder in await _keeper.HoldersOfAsync(null, isNeeded: true).ConfigureAwait(false))
        {
            ILookup<bool, CommitProof> held = _keeper
                .OpenProofsOfOthers(await _keeper.Tables.ReadHeldAsync(holder, cancel).ConfigureAwait(false) ?? [])
                .ToLookup(hasEnded);
            open.AddRange(held[false]);
            await _keeper.Tables.ChangeAsync(holder, [], [.. held[true].Select(one => one.Key)]).ConfigureAwait(false);
        }

        return [.. open.Distinct()];
    }

    private async Task<bool> StoreAsync()
    {
        CommitProof[] due;
        lock (_due)
        {
            due = [.. _due.Values];
            _due.Clear();
        }

        // The proofs of concurrent transactions can arrive in any order, and an earlier run may have taken them.
        due = Array.ConvertAll(
            due, one => _stored.GetValueOrDefault(one.Series) is var last && last.Replaces(one) ? last : one);
        Guid[] added = [.. due.Select(one => one.Key)];
        Guid[] deleted = [.. due.Where(one => one.Replaces(_stored.GetValueOrDefault(one.Series)))
            .Select(one => _stored[one.Series].Key)];
        XaDatabase[] holders = await _keeper.HoldersOfAsync(null, isNeeded: true).ConfigureAwait(false);
        bool isStored = (await Task
            .WhenAll(holders.Select(one => _keeper.Tables.ChangeAsync(one, added, deleted, isNeeded: true)))
            .ConfigureAwait(false)).Contains(true);
        Array.ForEach(isStored ? due : [], one => _stored[one.Series] = one);
        return isStored;
    }
}
