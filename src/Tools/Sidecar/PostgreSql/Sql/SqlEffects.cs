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
    public SqlEffects With(IReadOnlyList<SqlOperand> parameters) => this with
    {
        Changes =
        [
            .. Changes.Select(one => new SettingChange(
                one.Setting.With(parameters), one.Value.With(parameters), one.Scope.With(parameters))),
        ],
    };
}

/// <summary>A change of a setting, as the three arguments of set_config.</summary>
internal sealed record SettingChange(SqlOperand Setting, SqlOperand Value, SqlOperand Scope)
{
    /// <summary>Null if the statement computes it.</summary>
    public string? Name => Setting.Text is { } text ? SettingSql.Canonical(text) : null;

    /// <summary>Null if the statement computes it. The control characters are the binary form.</summary>
    public bool? IsLocal => Scope.IsNull ? false : Scope.Text?.Trim().ToUpperInvariant() switch
    {
        ['T' or 'Y' or '1' or '\u0001', ..] or "ON" => true,
        ['F' or 'N' or '0' or '\0', ..] or "OFF" => false,
        _ => null,
    };

    public bool IsReset => Value.IsNull;

    public static SettingChange Of(string name, bool isLocal, bool isReset) =>
        new(new(name), new(IsNull: isReset), new(isLocal ? "on" : "off"));
}

/// <summary>An argument of a call. The default value stands for one that the server computes.</summary>
/// <param name="Text">The value of a constant.</param>
/// <param name="IsNull">It is NULL.</param>
/// <param name="Parameter">The number of a parameter, from 1.</param>
internal readonly record struct SqlOperand(string? Text = null, bool IsNull = false, int Parameter = 0)
{
    public SqlOperand With(IReadOnlyList<SqlOperand> parameters) =>
        Parameter > 0 && Parameter <= parameters.Count ? parameters[Parameter - 1] : this;
}
