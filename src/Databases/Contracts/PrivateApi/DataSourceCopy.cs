using System.Data.Common;
using System.Reflection;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Copies a data source that the application has built, with another connection string. The copy has the same type
/// mappings, password provider, certificates and initializers. Neither driver has a public way to do that.
/// </summary>
internal static class DataSourceCopy
{
    /// <summary>
    /// Returns a data source's connection string with its password, which Npgsql's own property leaves out.
    /// </summary>
    public static string ConnectionStringOf(DbDataSource source) =>
        NpgsqlNames.Settings.ValueOf(source) is DbConnectionStringBuilder settings
            ? settings.ConnectionString
            : source.ConnectionString;

    /// <param name="original">The application's data source.</param>
    /// <param name="plain">
    /// A data source of the same driver, with the connection string for the copy. This method disposes of it.
    /// </param>
    /// <param name="isQuiet">True if the copy logs and traces as <paramref name="plain"/> does.</param>
    /// <exception cref="DriverException">This version of the driver has other private members.</exception>
    public static DbDataSource Create(DbDataSource original, DbDataSource plain, bool isQuiet)
    {
        using (plain)
        {
            string? problem = NpgsqlNames.Copies.ProblemOf(plain) ?? MySqlNames.Copies.ProblemOf(plain);
            DbDataSource? copy = problem is not null ? null
                : NpgsqlNames.Settings.ValueOf(plain) is { } settings ? CopyNpgsql(original, plain, settings, isQuiet)
                : CopyMySql(original, plain, isQuiet);
            return copy ?? throw new DriverException(
                $"Ccr cannot copy a data source of {plain.GetType().Assembly.FullName}. Pass the connection string "
                + $"instead, and set the data source up in the argument 'configure'. {problem}".TrimEnd());
        }
    }

    /// <summary>
    /// Returns a function that creates an Npgsql data source from its settings. Null if the constructor differs.
    /// </summary>
    public static Func<object, DbDataSource>? MakerOf(MemberInfo? constructor, object configuration) =>
        constructor is ConstructorInfo create && create.GetParameters() is [_, var second, .. var rest]
        && second.ParameterType == configuration.GetType() && Array.TrueForAll(rest, one => one.HasDefaultValue)
            ? settings => Invoke(create, [settings, configuration, .. rest.Select(one => one.DefaultValue)])
            : null;

    private static DbDataSource? CopyNpgsql(DbDataSource original, DbDataSource plain, object settings, bool isQuiet)
    {
        object own = NpgsqlNames.Configuration.ValueOf(original)!, usual = NpgsqlNames.Configuration.ValueOf(plain)!;
        object configuration = NpgsqlNames.CloneConfiguration.InvokerFor(own)!.Invoke(own)!;
        if (isQuiet)
        {
            NpgsqlNames.LoggingOptions.SetValue(configuration, NpgsqlNames.LoggingOptions.ValueOf(usual));
            NpgsqlNames.TracingOptions.SetValue(configuration, NpgsqlNames.TracingOptions.ValueOf(usual));
        }

        return MakerOf(NpgsqlNames.NewPooled.In(plain.GetType()), configuration)?.Invoke(settings);
    }

    /// <summary>MySqlConnector keeps each argument of its longest constructor in a field of the same name.</summary>
    private static DbDataSource? CopyMySql(DbDataSource original, DbDataSource plain, bool isQuiet)
    {
        Type type = plain.GetType();
        ConstructorInfo create =
            MySqlNames.NewSource.AllIn(type).Cast<ConstructorInfo>().MaxBy(one => one.GetParameters().Length)!;
        FieldInfo?[] fields = Array.ConvertAll(create.GetParameters(), FieldOf);
        return fields.Length > 1 && !fields.Contains(null)
            ? Invoke(create, Array.ConvertAll(fields, one => one!.GetValue(IsOfPlain(one) ? plain : original)))
            : null;

        FieldInfo? FieldOf(ParameterInfo parameter) => (FieldInfo?)Array.Find(
            MySqlNames.SourceFields.AllIn(type),
            one => one.Name.Equals($"m_{parameter.Name}", StringComparison.OrdinalIgnoreCase)
                || one.Name.Equals($"<{parameter.Name}>k__BackingField", StringComparison.OrdinalIgnoreCase));

        bool IsOfPlain(FieldInfo one) => one == MySqlNames.ConnectionString.In(type)
            || (isQuiet && (one == MySqlNames.Logging.In(type) || one == MySqlNames.Tracing.In(type)));
    }

    private static DbDataSource Invoke(ConstructorInfo create, object?[] arguments) =>
        (DbDataSource)create.Invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null);
}
