using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace Ccr.Services.Hosting;

/// <summary>
/// Settings in memory, indexed by section. The standard providers scan all keys for each section, which takes quadratic
/// time for a large file.
/// </summary>
internal sealed class IndexedSettings : ConfigurationProvider, IConfigurationSource
{
    private readonly Dictionary<string, HashSet<string>> _children = new(StringComparer.OrdinalIgnoreCase);

    public IndexedSettings(IEnumerable<KeyValuePair<string, string?>> settings)
    {
        foreach ((string key, string? value) in settings)
        {
            Set(key, value);
        }
    }

    /// <summary>The paths and values of a JSON file.</summary>
    public static IDictionary<string, string?> Parse(Stream json) => new JsonParser().Parse(json);

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <inheritdoc/>
    public override void Set(string key, string? value)
    {
        Data[key] = value;
        string prefix = "";
        foreach (string part in key.Split(':'))
        {
            if (!_children.TryGetValue(prefix, out HashSet<string>? children))
            {
                _children[prefix] = children = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            }

            children.Add(part);
            prefix += part + ":";
        }
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
        (_children.GetValueOrDefault(parentPath is null ? "" : parentPath + ":") ?? [])
            .Concat(earlierKeys).Order(ConfigurationKeyComparer.Instance);

    private sealed class JsonParser() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource())
    {
        public IDictionary<string, string?> Parse(Stream json)
        {
            Load(json);
            return Data;
        }
    }
}
