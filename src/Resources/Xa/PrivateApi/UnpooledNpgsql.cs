using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>
/// Copies a data source that the application has built, without its pool. The copy has the same type mappings, password
/// provider and initializers. Npgsql has no public way to do that: CloneWith loses them.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Optional)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Optional)]
internal static class UnpooledNpgsql
{
    private const string Optional = "Without these members, only a timeout ends a deadlock of pools.";
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Null for another driver, or for a version of Npgsql that lacks these members.</summary>
    public static Func<DbDataSource>? FactoryFor(DbDataSource source)
    {
        Assembly driver = source.GetType().Assembly;
        Type? kind = driver.GetType("Npgsql.NpgsqlDataSource");
        if (kind?.GetProperty("Settings", Members)?.GetValue(source) is not DbConnectionStringBuilder settings
            || kind.GetProperty("Configuration", Members)?.GetValue(source) is not { } configuration
            || settings.GetType().GetMethod("Clone", Members, Type.EmptyTypes) is not { } clone)
        {
            return null;
        }

        bool hasOneHost = !$"{settings["Host"]}".Contains(',', StringComparison.Ordinal);
        ConstructorInfo? create = driver
            .GetType(hasOneHost ? "Npgsql.UnpooledDataSource" : "Npgsql.NpgsqlMultiHostDataSource")
            ?.GetConstructor(Members, [settings.GetType(), configuration.GetType()]);
        return create is null ? null : () =>
        {
            DbConnectionStringBuilder copy = (DbConnectionStringBuilder)clone.Invoke(settings, null)!;
            copy["Pooling"] = false;
            return (DbDataSource)create.Invoke([copy, configuration]);
        };
    }
}
