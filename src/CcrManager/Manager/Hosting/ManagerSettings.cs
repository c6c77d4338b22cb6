using Ccr.Client.Settings;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>Reads the section "Ccr", and those beside it, from a host's configuration.</summary>
internal static class ManagerSettings
{
    private const string Databases = CcrManagerOptions.Section + ":Databases";

    private static readonly string[] NumbersOfDatabases = ["ScanIntervalMs", "BranchesExpected"];
    private static readonly string[] Declarations = ["FailoversLoseNothingIn", "AcceptedRisks"];

    private static readonly SettingShape Database = SettingShape.Section()
        .With(SettingShape.Text, "Kind", "Connection", "Driver", "Path") with
    {
        AllowsOtherKeys = true,
        Example = """{ "Kind": "postgresql", "Connection": "..." }""",
    };

    /// <summary>The section "Ccr". A manager shares it with its databases.</summary>
    public static SettingShape Shape { get; } = SettingShape.Of(typeof(CcrManagerOptions))
        .With(SettingShape.Number, NumbersOfDatabases)
        .With(SettingShape.Text, Declarations)
        .With(SettingShape.Map(Database, $$"""{ "NAME": {{Database.Example}} }"""), "Databases");

    /// <summary>True for a path that the databases read, and the manager does not.</summary>
    public static bool IsOfDatabases(string path) =>
        NumbersOfDatabases.Concat(Declarations).Contains(path.Split(':')[^1], StringComparer.OrdinalIgnoreCase);

    /// <summary>One section of a host's configuration, ready for the binder.</summary>
    /// <inheritdoc cref="ReadAll"/>
    public static IConfiguration Read(
        IServiceProvider host, string section, SettingShape shape, ILogger? logger,
        Func<string, bool>? isUsed = null) =>
        ReadAll(host.GetRequiredService<IConfiguration>(), shape.At(section), logger, isUsed).GetSection(section);

    /// <summary>Makes the options of a host follow its configuration. The caller binds them.</summary>
    public static IServiceCollection Watch<T>(IServiceCollection services) =>
        services.AddSingleton<IOptionsChangeTokenSource<T>>(
            provider => new ConfigurationChangeTokenSource<T>(provider.GetRequiredService<IConfiguration>()));

    /// <summary>
    /// The section "Ccr" for an embedded manager. A configuration that was already read causes no second warning.
    /// </summary>
    public static IConfiguration? OfSlots(IConfiguration? configuration, ILogger logger) =>
        configuration is null or AlreadyRead ? configuration : ReadAll(
            configuration,
            Shape.With(SettingShape.Unused("set Root and Application in CcrEmbedded"), "Node", "Data")
                .At(CcrManagerOptions.Section),
            logger, path => !IsOfDatabases(path));

    /// <summary>A configuration with the sections of <paramref name="root"/>, ready for the binder.</summary>
    /// <exception cref="InvalidOperationException">A value cannot be read; the message gives the form.</exception>
    public static IConfiguration ReadAll(
        IConfiguration configuration, SettingShape root, ILogger? logger, Func<string, bool>? isUsed = null)
    {
        SettingsReader reader = new(
            ServiceNames(configuration).Concat(
                root.Keys!.Keys.SelectMany(section => configuration.GetSection(section).AsEnumerable())),
            root);
        reader.Report(logger, isUsed);
        IConfiguration read = new AlreadyRead(reader.Values);
        foreach (IConfigurationSection one in read.GetSection(Databases).GetChildren())
        {
            string? connection = one["Connection"] is [_, ..] own ? own : read.GetConnectionString(one.Key);
            if (string.IsNullOrEmpty(one["Kind"]) && ConnectionUrl.KindOf(connection) is { } kind)
            {
                one["Kind"] = kind;
            }
        }

        return read;
    }

    /// <summary>A variable in capitals that overrides a service's address must not rename the service.</summary>
    private static IEnumerable<KeyValuePair<string, string?>> ServiceNames(IConfiguration configuration)
    {
        const string Services = CcrManagerOptions.Section + ":Services";
        return
            from provider in (configuration as IConfigurationRoot)?.Providers.Reverse() ?? []
            from name in provider.GetChildKeys([], Services)
            where name.Any(char.IsLower)
            select KeyValuePair.Create($"{Services}:{name}", (string?)null);
    }

    private sealed class AlreadyRead(Dictionary<string, string?> values)
        : ConfigurationRoot([new MemoryConfigurationProvider(new MemoryConfigurationSource { InitialData = values })]);
}
