using Ccr.CcrManager;
using Microsoft.Extensions.Configuration;

namespace Ccr;

/// <summary>
/// The settings of the section "Ccr" beside those of a manager and its databases; <see cref="CcrBuilder"/> explains
/// them. Null: not said.
/// </summary>
internal sealed class CcrSettings
{
    public string? LogFolder { get; set; }

    public string? NodeFolder { get; set; }

    public string? Application { get; set; }

    public bool? DatabasesDecide { get; set; }

    public string? ServeAs { get; set; }

    public Dictionary<string, string> Services { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>How long a start or a stop waits for prepared branches to be ended.</summary>
    public int RecoveryTimeoutMs { get; set; } = 20_000;

    public static CcrSettings Of(CcrBuilder code, IConfiguration? ofHost)
    {
        CcrSettings settings = new();
        (code.Configuration ?? ofHost)?.GetSection(CcrManagerOptions.Section).Bind(settings);
        settings.Overrule(code.Settings);
        return settings;
    }

    /// <summary>Takes what the code says in the place of what was configured. An empty setting is none.</summary>
    private void Overrule(CcrSettings code)
    {
        CcrSettings place = (code.LogFolder ?? code.NodeFolder) is null ? this : code;
        (LogFolder, NodeFolder) = (PathOf(place.LogFolder), PathOf(place.NodeFolder));
        Application = Said(code.Application ?? Application);
        ServeAs = Said(code.ServeAs ?? ServeAs);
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
        string path => Path.GetFullPath(path),
    };
}
