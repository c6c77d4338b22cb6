using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Ccr.Protocol;
using Ccr.Transport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Ccr.Services.Hosting;

/// <summary>
/// The configuration of one service of a node: the node's name and folder and who may use its sockets, which all its
/// services share, and the service's own section. Later sources win: appsettings.json, the file of --config, CCR_
/// variables, arguments.
/// </summary>
internal sealed class ServiceSettings
{
    /// <summary>What a service's options must keep when the program is compiled to native code.</summary>
    internal const DynamicallyAccessedMemberTypes Settings = DynamicallyAccessedMemberTypes.PublicProperties;

    /// <summary>How variables of the environment begin that are settings.</summary>
    internal const string Variables = "CCR_";

    private const string Level = "__"; // between a section and its setting, in a variable
    private const string Sections = "Access Manager Location Files Ccr Logging Cluster";
    private readonly IConfiguration _configuration;
    private readonly string _section;

    internal ServiceSettings(IConfiguration configuration, string section)
    {
        _configuration = configuration;
        _section = section;
    }

    /// <summary>The node's name; empty when none is given.</summary>
    public string Node => _configuration["Node"] ?? "";

    /// <summary>The node's folder; empty when none is given.</summary>
    public string Data => _configuration["Data"] ?? "";

    /// <summary>
    /// The name or address under which other nodes reach this machine; null: the addresses that are listened on.
    /// </summary>
    public string? Host => _configuration["Host"];

    /// <summary>The section Cluster, which the manager and the Location Server read.</summary>
    public IConfigurationSection Cluster => _configuration.GetSection("Cluster");

    /// <summary>The setting of that name in the section Ccr, or null.</summary>
    public string? AcceptedRisks => _configuration["Ccr:AcceptedRisks"];

    /// <summary>The address of the manager's HTTP port; null or empty if it has none.</summary>
    internal string? Http => _configuration["Http"];

    /// <summary>Who else may use the node's sockets, and for what.</summary>
    /// <exception cref="ArgumentException">A setting is none, or has the wrong form; the message names it.</exception>
    public AccessOptions Access => AccessIn(_configuration);

    /// <summary>Sets the service's options to what its section says.</summary>
    /// <param name="bind">Binds them: a call in which their type stands is compiled, not reflected upon.</param>
    /// <exception cref="ArgumentException">A value has the wrong form; the message names it.</exception>
    public void Bind(Action<IConfiguration> bind)
    {
        try
        {
            bind(_configuration.GetSection(_section));
        }
        catch (InvalidOperationException wrong)
        {
            throw new ArgumentException($"{Printable.Clause(wrong.Message)}: correct the setting.", wrong);
        }
    }

    internal static bool IsCommon(string key) => key.ToUpperInvariant() is "NODE" or "DATA" or "HTTP" or "HOST";

    /// <summary>The options that hold what all services share; the program sets them.</summary>
    private static bool IsSetByProgram(PropertyInfo property) => property.Name is "Node" or "Data" or "Host";

    /// <summary>The settings of a section, as arguments write them.</summary>
    internal static IEnumerable<string> NamesOf(
        [DynamicallyAccessedMembers(Settings)] Type options) => SettingsOf(options)
        .Select(property => property.Name == "Partners" ? "--manager:partners:NAME:SETTING VALUE"
            : IsList(property) ? "--peer NAME=HOST:PORT" : $"--{property.Name.ToLowerInvariant()} VALUE");

    /// <summary>Complains about keys that no service has, so that a misspelt one does not go unnoticed.</summary>
    internal static void Check(
        IConfiguration source, string section, [DynamicallyAccessedMembers(Settings)] Type options)
    {
        foreach (IConfigurationSection top in source.GetChildren())
        {
            bool known = IsCommon(top.Key)
                || Sections.Split(' ').Contains(top.Key, StringComparer.OrdinalIgnoreCase);
            if (!known)
            {
                throw new ArgumentException(
                    $"There is no setting '{top.Key}': there are Node, Data, Host, Http, and the sections {Sections}.");
            }
        }

        _ = AccessIn(source);
        string[] names = [.. SettingsOf(options).Select(property => property.Name)];
        IConfigurationSection? unknown = source.GetSection(section).GetChildren()
            .FirstOrDefault(setting => !names.Contains(setting.Key, StringComparer.OrdinalIgnoreCase));
        if (unknown is not null)
        {
            throw new ArgumentException(
                $"There is no setting '{unknown.Key}' in {section}: there are {string.Join(", ", names)}.");
        }
    }

    /// <summary>
    /// A sentence for each variable of the environment that sets nothing and is near to one that does. Others may be
    /// those of another program, or of another service of the node.
    /// </summary>
    internal static IEnumerable<string> Misspelt(
        IEnumerable<string> variables, string section, [DynamicallyAccessedMembers(Settings)] Type options)
    {
        string[] known =
        [
            "NODE", "DATA", "HOST", "HTTP",
            .. SettingsOf(options).Select(property => $"{section}{Level}{property.Name}".ToUpperInvariant()),
        ];
        foreach (string variable in variables)
        {
            if (!variable.StartsWith(Variables, StringComparison.OrdinalIgnoreCase))
            {
                continue;
            }

            string name = variable[Variables.Length..].ToUpperInvariant();
            string? other = Sections.Split(' ')
                .FirstOrDefault(one => name.StartsWith(one + Level, StringComparison.OrdinalIgnoreCase));
            bool isKnown = known.Any(one => name == one || name.StartsWith(one + Level, StringComparison.Ordinal))
                || (other is not null && other != section);
            string? meant = isKnown ? null
                : known.FirstOrDefault(one => one.EndsWith(Level + name, StringComparison.Ordinal))
                    ?? NearestWord.Of(name, known)
                    // Ccr__Databases__..., as an application would read it.
                    ?? (section == "Manager" && name.StartsWith('_') ? $"CCR_{name}" : null);
            if (meant is not null)
            {
                yield return $"The variable {variable} sets nothing: did you mean {Variables}{meant}?";
            }
            else if (!isKnown && other == section)
            {
                yield return $"The variable {variable} sets nothing: {section} has "
                    + $"{string.Join(", ", SettingsOf(options).Select(property => property.Name))}.";
            }
        }
    }

    /// <summary>The variables and the file that a service would read settings from, where they exist.</summary>
    internal static IEnumerable<string> SourcesAtHand() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(variable => variable.Equals(Variables + "Host", StringComparison.OrdinalIgnoreCase)
            || variable.Equals(Variables + "Http", StringComparison.OrdinalIgnoreCase)
            || Sections.Split(' ').Any(
                section => variable.StartsWith(Variables + section + Level, StringComparison.OrdinalIgnoreCase)))
        .Order(StringComparer.Ordinal)
        .Concat(File.Exists(ServiceConfiguration.UsualFile) ? [ServiceConfiguration.UsualFile] : []);

    /// <summary>Complains about a level that is none: the host would, but names neither it nor its place.</summary>
    internal static void CheckLogLevels(IConfiguration configuration)
    {
        foreach ((string key, string? level) in configuration.GetSection("Logging").AsEnumerable())
        {
            bool isLevel = key.Contains(":LogLevel:", StringComparison.OrdinalIgnoreCase);
            if (isLevel && level is not null && !Enum.TryParse<LogLevel>(level, ignoreCase: true, out _))
            {
                throw new ArgumentException(
                    $"There is no log level '{level}' ({key}): write "
                    + $"{string.Join(", ", Enum.GetNames<LogLevel>()[..^1])} or {LogLevel.None}.");
            }
        }
    }

    private static AccessOptions AccessIn(IConfiguration source)
    {
        AccessOptions access = new();
        foreach (IConfigurationSection setting in source.GetSection("Access").GetChildren())
        {
            access.Set(setting.Key, setting.Value ?? throw new ArgumentException(
                $"Access:{setting.Key} must be one string, with commas between users and groups: \"ledger, @dba\"."));
        }

        return access;
    }

    internal static IEnumerable<PropertyInfo> SettingsOf(
        [DynamicallyAccessedMembers(Settings)] Type options) => options
        .GetProperties(BindingFlags.Public | BindingFlags.Instance)
        .Where(property => !IsSetByProgram(property) && (IsList(property) || (property.CanWrite && IsValue(property))));

    private static bool IsValue(PropertyInfo property)
    {
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        return type.IsPrimitive || type.IsEnum || type == typeof(string) || type == typeof(TimeSpan);
    }

    private static bool IsList(PropertyInfo property) =>
        property.PropertyType == typeof(Dictionary<string, string>) || property.Name == "Partners";
}
