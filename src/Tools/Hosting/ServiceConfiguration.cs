using System.Text;
using Ccr.Client.Settings;
using Ccr.Common.OperatingSystem;
using Ccr.Common.Utilities;
using Ccr.Transport;
using Microsoft.Extensions.Configuration;

namespace Ccr.Services.Hosting;

/// <summary>Gathers a program's settings from files, variables and arguments, and checks them.</summary>
internal static class ServiceConfiguration
{
    /// <summary>The file in the working directory that is read without being named.</summary>
    public const string UsualFile = "appsettings.json";

    private const int FileBytesMax = 1 << 20;

    /// <summary>Going through a configuration takes time with the square of its size.</summary>
    private const int FileSettingsMax = 5_000;

    private const string Shared = "Ccr";
    private const int KeyLengthMax = 1_024;
    private const string Manager = "Manager";
    private const string EmptyCluster = "Cluster has no etcd, so this node runs without a cluster. Remove the setting, "
        + "or give it URLs such as https://etcd1:2379.";

    private static readonly SettingShape Common = SettingShape.Section()
        .With(SettingShape.Text, "Node", "Data", "Host")
        .With(SettingShape.Text with { Example = "\"127.0.0.1:7480\"" }, "Http")
        .With(SettingShape.Access, "Access")
        .With(
            SettingShape.Section()
                .With(SettingShape.Map(SettingShape.Text, """{ "Default": "Information" }"""), "LogLevel")
                .With(SettingShape.Any, "Console", "Debug", "EventLog", "EventSource", "CaptureScopes"),
            "Logging");

    /// <summary>Adds the settings to a host's configuration.</summary>
    /// <returns>A warning for each one that is ignored, or not taken as it was typed.</returns>
    public static List<string> Load(ConfigurationManager host, ServiceArguments arguments, ServicePart[] parts)
    {
        ConfigurationBuilder sources = new();
        if (File.Exists(UsualFile))
        {
            AddFile(sources, Path.GetFullPath(UsualFile));
        }

        if (arguments.ConfigFile is { } file)
        {
            AddFile(sources, NodeFiles.WholePath(file));
        }

        IConfiguration files = sources.Build();
        foreach (IConfiguration source in (IConfiguration[])[files, InMemory(arguments.Settings)])
        {
            Array.ForEach(parts, part => ServiceSettings.Check(source, part.Section, part.Options));
        }

        // The files come first, so that a variable in capitals changes a value and not the name of a database.
        sources.AddEnvironmentVariables(ServiceSettings.Variables).AddInMemoryCollection(arguments.Settings);
        SettingsReader reader = new(
            files.AsEnumerable().Select(one => KeyValuePair.Create(one.Key, (string?)null))
                .Concat(sources.Build().AsEnumerable()),
            parts.Aggregate(Common, (root, part) => root.With(ShapeOf(part), part.Section)));
        List<string> warnings = reader.Check();
        host.Sources.Add(new IndexedSettings(reader.Values));
        ServiceSettings.CheckLogLevels(host);
        TypedAddress.CheckClusterValue(host["Cluster"], new DelegateLogger(warnings.Add));
        warnings.AddRange(IsEmpty(host.GetSection("Cluster")) ? [EmptyCluster] : []);

        IEnumerable<string> variables = Environment.GetEnvironmentVariables().Keys.Cast<string>();
        warnings.AddRange(
            parts.SelectMany(part => ServiceSettings.Misspelt(variables, part.Section, part.Options)).Distinct());
        warnings.AddRange(parts.Any(part => part.Section == Manager) ? Overridden(host) : []);
        return warnings;
    }

    /// <summary>Unknown keys are rejected in files and arguments, and have their own warning in variables.</summary>
    /// <summary>True if it is there, but has no value.</summary>
    private static bool IsEmpty(IConfigurationSection section) =>
        section.Exists() && section.AsEnumerable().All(one => string.IsNullOrWhiteSpace(one.Value));

    private static SettingShape ShapeOf(ServicePart part) =>
        SettingShape.Of(part.Options).With(SettingShape.Any, "Node", "Data", "Host", "Access") with
        {
            AllowsOtherKeys = true,
        };

    /// <summary>A manager reads the section Ccr too, as in an application, but its own settings win.</summary>
    private static IEnumerable<string> Overridden(IConfiguration host) =>
        from setting in host.GetSection(Shared).GetChildren()
        let isCommon = ServiceSettings.IsCommon(setting.Key)
            || setting.Key.Equals("Access", StringComparison.OrdinalIgnoreCase)
        where isCommon || (setting.Value is not null && host[$"{Manager}:{setting.Key}"] is [_, ..])
        select $"{setting.Path} is ignored: "
            + (isCommon ? $"write {setting.Key} at the top level." : $"{Manager}:{setting.Key} overrides it.");

    /// <summary>Adds a JSON file.</summary>
    public static void AddFile(IConfigurationBuilder sources, string path)
    {
        string named = $"The configuration file '{path}'";
        byte[] bytes = !File.Exists(path) ? throw new ArgumentException($"{named} does not exist.")
            : LimitedInput.ReadFile(path, FileBytesMax)
                ?? throw new ArgumentException(LimitedInput.TooLarge(named, FileBytesMax));
        IDictionary<string, string?> file;
        try
        {
            using MemoryStream json = new(Encoding.UTF8.GetBytes(StrictText.DecodeWithoutNul(bytes, named)));
            file = IndexedSettings.Parse(json);
        }
        catch (InvalidDataException wrong)
        {
            throw new ArgumentException(wrong.Message, wrong);
        }
        catch (Exception wrong) when (wrong is System.Text.Json.JsonException or FormatException)
        {
            throw new ArgumentException($"Failed to load configuration from file '{path}'. {wrong.Message}", wrong);
        }

        if (file.Count > FileSettingsMax)
        {
            throw new ArgumentException($"{named} has more than {FileSettingsMax} settings, which is the limit.");
        }

        if (file.Keys.Any(key => key.Length > KeyLengthMax))
        {
            throw new ArgumentException($"{named} has a key of over {KeyLengthMax} characters, which is the limit.");
        }

        sources.Add(new IndexedSettings(file));
    }

    private static IConfiguration InMemory(Dictionary<string, string?> settings) =>
        new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
}
