using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Copies a data source that the application has built, without its pool. The copy has the same type mappings, password
/// provider and initializers. Npgsql has no public way to do that: CloneWith loses them.
/// </summary>
internal static class UnpooledNpgsql
{
    /// <summary>Null for another driver, or for a version of Npgsql that lacks these members.</summary>
    public static Func<DbDataSource>? FactoryFor(DbDataSource source)
    {
        if (NpgsqlNames.Settings.ValueOf(source) is not DbConnectionStringBuilder settings
            || NpgsqlNames.Configuration.ValueOf(source) is not { } configuration
            || NpgsqlNames.CloneSettings.InvokerFor(settings) is not { } clone)
        {
            return null;
        }

        bool hasOneHost = !$"{settings["Host"]}".Contains(',', StringComparison.Ordinal);
        Func<object, DbDataSource>? create = DataSourceCopy.MakerOf(
            (hasOneHost ? NpgsqlNames.NewUnpooled : NpgsqlNames.NewMultiHost).In(source.GetType().Assembly),
            configuration);
        return create is null ? null : () =>
        {
            DbConnectionStringBuilder copy = (DbConnectionStringBuilder)clone.Invoke(settings)!;
            copy["Pooling"] = false;
            return create(copy);
        };
    }
}
