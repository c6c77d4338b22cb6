using Ccr.Resources.Xa;

namespace Ccr.Databases.Contracts.Standbys;

/// <summary>
/// The stamps of one writer. Each replaces the one before, so the series ends when a server has lost one.
/// </summary>
internal sealed class StampSeries
{
    private long _kept = long.MaxValue;

    /// <summary>The number of the last stamp that the server has, once it is known to have lost a later one.</summary>
    public long Kept { get => Volatile.Read(ref _kept); set => Volatile.Write(ref _kept, value); }
}

/// <summary>A stamp that this process has written, with the proof that it can store for it.</summary>
internal sealed record Stamp(StampSeries Series, CommitProof Proof, Guid Key, Reign Reign)
{
    public bool IsLost => Series.Kept < Proof.Number;
}
