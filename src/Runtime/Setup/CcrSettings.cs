using Ccr.CcrManager;
using Ccr.Client.Settings;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr;

/// <summary>
/// The settings of the section "Ccr" beside those of a manager and its databases; <see cref="CcrBuilder"/> explains
/// them. Null: not said.
/// </summary>
internal sealed class CcrSettings
{
    private const string Section = CcrManagerOptions.Section;

    public string? LogFolder { get; set; }

    public string? NodeFolder { get; set; }

    public string? LogDatabase { get; set; }

    public string? Application { get; set; }

    public bool? DatabasesDecide { get; set; }

    public string? ServeAs { get; set; }

    public string? CertificateDirectory { get; set; }

    /// <summary>The range of ports on which a replica listens for other replicas and applications.</summary>
    public string? Ports { get; set; }

    public Dictionary<string, string> Services { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Declares that a server that takes the place of the log's database has all confirmed writes.</summary>
    public bool FailoversLoseNothing { get; set; }

    /// <summary>How long a start or a stop waits for prepared branches to be ended.</summary>
    public int RecoveryTimeoutMs { get; set; } = 20_000;

    public static CcrSettings Of(CcrBuilder code, IConfiguration read)
    {
        CcrSettings settings = new();
        read.GetSection(Section).Bind(settings);
        settings.Overrule(code.Settings);
        return settings;
    }

    /// <summary>All sections that AddCcr reads, ready for the binder. What is ignored there is logged.</summary>
    /// <exception cref="InvalidOperationException">A value cannot be read; the message gives the form.</exception>
    public static IConfiguration Read(CcrBuilder code, IConfiguration? ofHost, ILogger? logger)
    {
        IConfiguration all = code.Configuration ?? ofHost ?? new ConfigurationBuilder().Build();
        TypedAddress.CheckClusterValue(
            code.Cluster is null ? null : all[$"{Section}:Cluster"], logger ?? NullLogger.Instance);
        bool isPlaceInCode =
            (code.Settings.LogFolder ?? code.Settings.NodeFolder ?? code.Settings.LogDatabase) is not null;
        string? log = Said(isPlaceInCode ? code.Settings.LogFolder : all[$"{Section}:{nameof(LogFolder)}"]);
        string? node = Said(isPlaceInCode ? code.Settings.NodeFolder : all[$"{Section}:{nameof(NodeFolder)}"]);
        bool serves = Said(code.Settings.ServeAs ?? all[$"{Section}:{nameof(ServeAs)}"]) is not null;
        if ((node ?? log) is { } place and not ['~', '/' or '\\', ..])
        {
            TypedPath.Expand(
                place, node is null ? nameof(LogFolder) : nameof(NodeFolder), logger ?? NullLogger.Instance);
        }

        return ManagerSettings.ReadAll(all, ShapeOf(serves), logger, path => path.Split(':') switch
        {
            [string section, ..] when Is(section, IHttpSupport.Section) => serves,
            [_, string key] when Is(key, nameof(RecoveryTimeoutMs)) || Is(key, nameof(DatabasesDecide)) => true,
            _ => node is null || ManagerSettings.IsOfDatabases(path),
        });
    }

    private static SettingShape ShapeOf(bool serves)
    {
        SettingShape own = ManagerSettings.Shape.And(typeof(CcrSettings)).With(
            SettingShape.Map(SettingShape.Text, """{ "NAME": "http://HOST:PORT/" }"""), nameof(Services));
        return SettingShape.Section()
            .With(own with { AllowsOtherKeys = true }, Section) // CcrSetup rejects them
            .With(SettingShape.Of(typeof(EmbeddedCcrManagerOptions)), EmbeddedCcrManagerOptions.Section)
            .With(OptionalHttp.Support?.ShapeOf(serves) ?? SettingShape.Any, IHttpSupport.Section)
            .With(SettingShape.Any, "ConnectionStrings");
    }

    private static bool Is(string key, string name) => key.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Takes what the code says in the place of what was configured. An empty setting is none.</summary>
    private void Overrule(CcrSettings code)
    {
        CcrSettings place = (code.LogFolder ?? code.NodeFolder ?? code.LogDatabase) is null ? this : code;
        (LogFolder, NodeFolder) = (PathOf(place.LogFolder), PathOf(place.NodeFolder));
        LogDatabase = Said(place.LogDatabase);
        Application = Said(code.Application ?? Application);
        ServeAs = Said(code.ServeAs ?? ServeAs);
        CertificateDirectory = PathOf(code.CertificateDirectory ?? CertificateDirectory);
        DatabasesDecide = code.DatabasesDecide ?? DatabasesDecide;
        foreach ((string name, string address) in code.Services)
        {
            Services.Remove(name); // the code's spelling counts
            Services[name] = address;
        }
    }

    private static string? Said(string? text) => string.IsNullOrWhiteSpace(text) ? null : text.Trim();

    private static string? PathOf(string? text) => Said(text) switch
    {
        null => null,
        ['~', '/' or '\\', .. string rest] =>
            Path.GetFullPath(Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), rest)),
        string path => Path.GetFullPath(TypedPath.Expand(path)),
    };
}
