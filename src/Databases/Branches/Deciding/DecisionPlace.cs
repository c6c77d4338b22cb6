using Ccr.Core.Protocol.Messages.Link;

namespace Ccr.Resources.Xa;

/// <summary>
/// Where the decision about a prepared branch may stand beside the manager's log: what its name says of it (ADR 0012).
/// </summary>
/// <param name="Action">The action, as <see cref="DecisionTable"/> calls it.</param>
/// <param name="Decider">The database: 64 bits of managed mode's name, or 8 of assisted mode's.</param>
/// <param name="IsShort">True for 8 bits: several databases may be meant.</param>
internal sealed record DecisionPlace(Guid Action, ulong Decider, bool IsShort)
{
    /// <summary>Set if the caller's database decides, which only the caller can query (ADR 0051).</summary>
    public CallName? Call { get; init; }

    /// <summary>
    /// True when a database may be meant that <see cref="DecisionTable.OpenAsync"/> gives this number.
    /// </summary>
    public bool MayBe(ulong decider) => IsShort
        ? Decider == AssistedName.ShortOf(decider)
        : Call is null && (Decider == decider || Decider == OnePhaseAlias(decider));

    /// <summary>
    /// Stands for a one-phase PostgreSQL database in branch names. Earlier releases find no database with this number,
    /// and leave those branches alone (ADR 0035).
    /// </summary>
    internal static ulong OnePhaseAlias(ulong decider) => decider == 0 ? 0 : ~decider;
}
