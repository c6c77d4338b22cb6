using Ccr.Databases.Engines.PostgreSql;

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

    public bool IsEmpty => Changes.Count == 0 && !UnlocksAll && !NamesLock;

    public bool NamesLock => Locks > 0 || Unlocks > 0 || LocksForTransaction;

    /// <summary>Puts the values of a Bind message in the place of $1, $2 and so on.</summary>
    public SqlEffects With(IReadOnlyList<SqlOperand> parameters)
    {
        return this with { Changes = [.. Changes.Select(change => change.With(Bind))] };

        SqlOperand Bind(SqlOperand one) =>
            one.Parameter > 0 && one.Parameter <= parameters.Count ? parameters[one.Parameter - 1] : one;
    }
}
