using System.Data.Common;

namespace Ccr.Resources.Databases;

/// <summary>What a <see cref="SnapshotBarrier"/> knows of the application.</summary>
/// <param name="Kinds">The kinds of its databases.</param>
/// <param name="Time">The clock.</param>
/// <param name="Deciders">Returns the databases that can have a decision or a log.</param>
/// <param name="ConnectAsync">Opens a connection that belongs to no pool of the application.</param>
internal sealed record SnapshotSetup(
    DatabaseKinds Kinds, TimeProvider Time, Func<IEnumerable<DatabaseDefinition>> Deciders,
    Func<DatabaseDefinition, CancellationToken, Task<DbConnection>> ConnectAsync)
{
    /// <summary>The tag of this process's sessions. The process need not own a slot yet.</summary>
    public string Tag { get; init; } = "";

    /// <summary>True for a slot whose databases have the same names as this application's.</summary>
    public Func<SlotRow, bool> IsOwn { get; init; } = static _ => true;

    /// <summary>True for the name of a tenant, or of another database that never decides.</summary>
    public Func<string, CancellationToken, Task<bool>> NeverDecidesAsync { get; init; } =
        static (_, _) => Task.FromResult(false);
}
