using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Xml.Linq;
using Ccr.CcrManager;
using Ccr.Clustering;
using Ccr.Http;
using Ccr.LocationServer;
using Ccr.Resources.Databases;
using Ccr.Resources.Files;
using Ccr.Style.Tests;
using Ccr.SystemTransactions;

namespace Ccr.Snippets;

/// <summary>The tables of settings.md come from the classes of options: their summaries and defaults.</summary>
public sealed class SettingsPageTests
{
    /// <summary>The page describes these once, for all services of a node.</summary>
    private static readonly string[] Common = ["Node", "Data", "Host", "Access"];

    [Theory]
    [InlineData(typeof(CcrTransactionsOptions))]
    [InlineData(typeof(CcrServiceOptions))]
    [InlineData(typeof(EmbeddedCcrManagerOptions))]
    [InlineData(typeof(CcrManagerOptions))]
    [InlineData(typeof(LocationOptions))]
    [InlineData(typeof(FileServerOptions))]
    [InlineData(typeof(DatabasesOptions))]
    [InlineData(typeof(ClusterOptions))]
    public void The_page_has_each_setting_with_its_default(Type options)
    {
        object defaults = Activator.CreateInstance(options)!;
        Dictionary<string, XElement?> summaries = XDocument.Load(Path.ChangeExtension(options.Assembly.Location, "xml"))
            .Descendants("member").DistinctBy(member => member.Attribute("name")!.Value)
            .ToDictionary(member => member.Attribute("name")!.Value, member => member.Element("summary"));

        GeneratedTable.Check(
            "docs/reference/settings.md", options.Name, ["Setting", "Default", "Meaning"],
            options.GetProperties().Where(IsSetting).Select(property => new[]
            {
                $"`{property.Name}`", Text(property.Name, property.GetValue(defaults)),
                XmlComment.Markdown(summaries[$"P:{options.FullName}.{property.Name}"]),
            }));
    }

    /// <summary>False for callbacks, loggers, clocks and drivers, which only code can supply.</summary>
    private static bool IsSetting(PropertyInfo property) => !Common.Contains(property.Name)
        && property.Name != nameof(DatabasesOptions.Drivers)
        && (property.PropertyType.IsValueType || property.PropertyType.IsAssignableTo(typeof(IEnumerable)));

    private static string Text(string name, object? value) => value switch
    {
        bool flag => flag ? "true" : "false",
        TimeSpan time => Duration((long)time.TotalMilliseconds),
        long bytes when name.EndsWith("Bytes", StringComparison.Ordinal) => $"{bytes >> 20}MB",
        int or long when name.Contains("Ms", StringComparison.Ordinal) =>
            Duration(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
        int number => $"{number}",
        Enum or string { Length: > 0 } => $"`{value}`",
        _ => "",
    };

    private static string Duration(long ms) =>
        ms % 3_600_000 == 0 ? $"{ms / 3_600_000}h"
        : ms % 60_000 == 0 ? $"{ms / 60_000}min"
        : ms % 1000 == 0 ? $"{ms / 1000}s" : $"{ms}ms";
}
