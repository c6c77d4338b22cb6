using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Tests.Support;

/// <summary>The store's orders, waited for. They run on its own threads.</summary>
internal static class StoreOrders
{
    internal static BranchAnswer Prepare(
        this FileStore store, AtomicActionId id, BranchId branch, ManagerIdentity by) =>
        store.PrepareAsync(id, branch, by).GetAwaiter().GetResult();

    internal static BranchAnswer Commit(
        this FileStore store, AtomicActionId id, BranchId branch, ManagerIdentity by, JournalPosition? vote = null) =>
        store.CommitAsync(id, branch, by, vote).GetAwaiter().GetResult();

    internal static BranchAnswer CommitOnePhase(
        this FileStore store, AtomicActionId id, BranchId branch, ManagerIdentity by) =>
        store.CommitOnePhaseAsync(id, branch, by).GetAwaiter().GetResult();

    internal static BranchAnswer Rollback(
        this FileStore store, AtomicActionId id, BranchId branch, ManagerIdentity by) =>
        store.RollbackAsync(id, branch, by).GetAwaiter().GetResult();

    internal static bool ForgetBranch(this FileStore store, AtomicActionId id, BranchId branch) =>
        store.ForgetBranchAsync(id, branch).GetAwaiter().GetResult();
}
