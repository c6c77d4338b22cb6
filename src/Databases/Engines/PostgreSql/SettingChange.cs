namespace Ccr.Databases.Engines.PostgreSql;

/// <summary>A change of a setting, as the three arguments of set_config.</summary>
internal sealed record SettingChange(SqlOperand Setting, SqlOperand Value, SqlOperand Scope)
{
    /// <summary>Null if the statement computes it.</summary>
    public string? Name => Setting.Text is { } text ? PostgreSqlSyntax.Canonical(text) : null;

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

    /// <summary>Puts values in the place of parameters.</summary>
    public SettingChange With(Func<SqlOperand, SqlOperand> bind) => new(bind(Setting), bind(Value), bind(Scope));
}

/// <summary>An argument of a call. The default value stands for one that the server computes.</summary>
/// <param name="Text">The value of a constant.</param>
/// <param name="IsNull">It is NULL.</param>
/// <param name="Parameter">The number of a parameter, from 1.</param>
/// <param name="ParameterName">The name of a parameter, without its prefix.</param>
internal readonly record struct SqlOperand(
    string? Text = null, bool IsNull = false, int Parameter = 0, string? ParameterName = null);
