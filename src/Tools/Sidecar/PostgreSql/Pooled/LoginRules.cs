using Npgsql;

namespace Ccr.Sidecar.PostgreSql.Pooled;

/// <summary>What the sidecar's connection string demands of the login of an ordinary session.</summary>
internal sealed class LoginRules(NpgsqlConnectionStringBuilder settings)
{
    /// <summary>The methods of Require Auth. Either all or none of them begin with "!".</summary>
    private readonly string[] _methods = (settings.RequireAuth ?? Environment.GetEnvironmentVariable("PGREQUIREAUTH"))
        ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>
    /// The setting that no ordinary session can fulfil, or null. The program proves its identity itself, and has no
    /// part in the encryption between the sidecar and the server.
    /// </summary>
    public string? Impossible { get; } =
        settings.ChannelBinding == ChannelBinding.Require ? "Channel Binding=Require"
        : RequiresGss(settings) ? "GSS Encryption Mode=Require"
        : null;

    /// <summary>The method that an Authentication message asks for, or null for a later step of a method.</summary>
    /// <param name="code">The number with which the message begins.</param>
    /// <param name="isFirst">False if the server has asked for something before.</param>
    public static string? MethodOf(int code, bool isFirst) => code switch
    {
        3 => "Password",
        5 => "MD5",
        7 => "GSS",
        9 => "SSPI",
        10 => "ScramSHA256",
        _ when !isFirst => null,
        0 => "None",
        _ => $"number {code}",
    };

    public bool Permits(string method) => _methods switch
    {
        [] => true,
        [['!', ..], ..] => !_methods.Contains($"!{method}", StringComparer.OrdinalIgnoreCase),
        _ => _methods.Contains(method, StringComparer.OrdinalIgnoreCase),
    };

    private static bool RequiresGss(NpgsqlConnectionStringBuilder settings) =>
        settings.ShouldSerialize("GSS Encryption Mode")
            ? settings.GssEncryptionMode == GssEncryptionMode.Require
            : "require".Equals(Environment.GetEnvironmentVariable("PGGSSENCMODE"), StringComparison.OrdinalIgnoreCase);
}
