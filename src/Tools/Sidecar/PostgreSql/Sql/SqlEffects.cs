using Ccr.Databases.Engines.PostgreSql;
using Ccr.Sidecar.PostgreSql.Machine;
using Ccr.Sidecar.PostgreSql.Sql;

namespace Ccr.Sidecar;

/// <summary>What the text of a statement shows of its effect on settings and advisory locks.</summary>
internal sealed record SqlEffects
{
    public static readonly SqlEffects None = new();

    public IReadOnlyList<SettingChange> Changes { get; init; } = [];

    /// <summary>The calls that take a lock of the session.</summary>
    public int Locks { get; init; }

    /// <summary>The calls that release one.</summary>
    public int Unlocks { get; init; }

    public bool UnlocksAll { get; init; }

    /// <summary>It takes a lock of the transaction, which the server keeps until the real end by itself.</summary>
    public bool LocksForTransaction { get; init; }

    /// <summary>The lock that it takes, if the text shows that.</summary>
    public LockKey? Key { get; init; }

    public BoundParameters Parameters { get; init; } = BoundParameters.None;

    public bool IsEmpty => Changes.Count == 0 && !UnlocksAll && !NamesLock;

    public bool NamesLock => Locks > 0 || Unlocks > 0 || LocksForTransaction;

    /// <summary>Puts the values of a Bind message in the place of $1, $2 and so on.</summary>
    public SqlEffects With(BoundParameters parameters)
    {
        return this with { Changes = [.. Changes.Select(change => change.With(Bind))], Parameters = parameters };

        SqlOperand Bind(SqlOperand one) =>
            one.Parameter > 0 && one.Parameter <= parameters.Values.Count ? parameters.Values[one.Parameter - 1] : one;
    }
}
