using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>
/// A source's connection string as its driver reads it: keywords have several names, and their values several forms.
/// </summary>
internal sealed class DriverSettings
{
    private readonly DbConnectionStringBuilder _settings;

    private DriverSettings(DbConnectionStringBuilder settings) => _settings = settings;

    public static DriverSettings Of(DbDataSource source)
    {
        using DbConnection connection = source.CreateConnection();
        return Of(connection, source.ConnectionString);
    }

    public static DriverSettings Of(DbConnection connection) => Of(connection, connection.ConnectionString);

    private static DriverSettings Of(DbConnection connection, string connectionString)
    {
        DbConnectionStringBuilder settings =
            DbProviderFactories.GetFactory(connection)?.CreateConnectionStringBuilder() ?? [];
        settings.ConnectionString = connectionString;
        return new DriverSettings(settings);
    }

    /// <summary>True when the setting is on, as it is written or by the driver's own default.</summary>
    public bool IsOn(string setting) => IsYes(ValueOf(setting));

    /// <summary>The same for a number. Null if the driver has no such setting.</summary>
    public int? Number(string setting) => int.TryParse(
        Convert.ToString(ValueOf(setting), CultureInfo.InvariantCulture), CultureInfo.InvariantCulture, out int number)
            ? number
            : null;

    public object? ValueOf(string setting)
    {
        string? written = _settings.Keys.Cast<string>().FirstOrDefault(key => IsSame(key, setting));
        try
        {
            return _settings[written ?? setting];
        }
        catch (Exception e) when (e is ArgumentException or KeyNotFoundException or NotSupportedException)
        {
            return null; // the driver has no such setting
        }
    }

    private static bool IsYes(object? value) =>
        Convert.ToString(value, CultureInfo.InvariantCulture)?.Trim().ToUpperInvariant() is "TRUE" or "YES" or "1";

    /// <summary>"Auto Enlist" is "AutoEnlist".</summary>
    private static bool IsSame(string one, string other) => string.Equals(
        one.Replace(" ", "", StringComparison.Ordinal), other, StringComparison.OrdinalIgnoreCase);
}
