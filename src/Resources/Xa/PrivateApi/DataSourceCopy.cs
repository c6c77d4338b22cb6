using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>
/// Copies a data source that the application has built, with another connection string. The copy has the same type
/// mappings, password provider, certificates and initializers. Neither driver has a public way to do that.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Checked)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Checked)]
internal static class DataSourceCopy
{
    private const string Checked = "A missing member is an error that names the alternative.";
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly string[] Telemetry = ["LoggingConfiguration", "TracingOptions"];

    /// <summary>Npgsql's own property leaves the password out.</summary>
    public static string ConnectionStringOf(DbDataSource source) =>
        ValueOf(source, "Settings") is DbConnectionStringBuilder settings
            ? settings.ConnectionString
            : source.ConnectionString;

    /// <param name="original">The application's data source.</param>
    /// <param name="plain">One of the same driver, with the connection string for the copy. It is disposed of.</param>
    /// <param name="isQuiet">True if the copy logs and traces as <paramref name="plain"/> does.</param>
    /// <exception cref="DriverException">This version of the driver has other private members.</exception>
    public static DbDataSource Create(DbDataSource original, DbDataSource plain, bool isQuiet)
    {
        using (plain)
        {
            string[] ofPlain = isQuiet ? Telemetry : [];
            object? copy = ValueOf(plain, "Settings") is { } settings
                ? CopyNpgsql(original, plain, settings, ofPlain)
                : CopyMySql(original, plain, [nameof(plain.ConnectionString), .. ofPlain]);
            return copy as DbDataSource ?? throw new DriverException(
                $"Ccr cannot copy a data source of {plain.GetType().Assembly.FullName}. Pass the connection string "
                + "instead, and set the data source up in the argument 'configure'.");
        }
    }

    private static object? CopyNpgsql(DbDataSource original, DbDataSource plain, object settings, string[] ofPlain)
    {
        if (ValueOf(original, "Configuration") is not { } own || ValueOf(plain, "Configuration") is not { } usual
            || own.GetType().GetMethod("<Clone>$")?.Invoke(own, null) is not { } configuration)
        {
            return null;
        }

        foreach (FieldInfo field in ofPlain.Select(name => FieldOf(own.GetType(), name)).OfType<FieldInfo>())
        {
            field.SetValue(configuration, field.GetValue(usual));
        }

        return plain.GetType().GetConstructor(Members, [settings.GetType(), own.GetType()])
            ?.Invoke(BindingFlags.DoNotWrapExceptions, null, [settings, configuration], null);
    }

    /// <summary>MySqlConnector keeps each argument of its longest constructor in a field of the same name.</summary>
    private static object? CopyMySql(DbDataSource original, DbDataSource plain, string[] ofPlain)
    {
        ConstructorInfo create = plain.GetType().GetConstructors(Members).MaxBy(one => one.GetParameters().Length)!;
        string[] names = Array.ConvertAll(create.GetParameters(), one => one.Name!);
        return names.Length > 1 && Array.TrueForAll(names, name => FieldOf(plain.GetType(), name) is not null)
            ? create.Invoke(BindingFlags.DoNotWrapExceptions, null, Array.ConvertAll(names, ArgumentOf), null)
            : null;

        object? ArgumentOf(string name) =>
            ValueOf(ofPlain.Contains(name, StringComparer.OrdinalIgnoreCase) ? plain : original, name);
    }

    private static object? ValueOf(object owner, string name) => FieldOf(owner.GetType(), name)?.GetValue(owner);

    private static FieldInfo? FieldOf(Type? type, string name) => type is null ? null
        : type.GetField($"m_{name}", Members | BindingFlags.IgnoreCase)
        ?? type.GetField($"<{name}>k__BackingField", Members | BindingFlags.IgnoreCase)
        ?? FieldOf(type.BaseType, name);
}
