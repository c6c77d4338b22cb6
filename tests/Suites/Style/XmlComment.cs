using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Ccr.Style.Tests;

/// <summary>Turns documentation comments into Markdown.</summary>
internal static partial class XmlComment
{
    /// <summary>The text of an element on one line. It is empty if there is no element.</summary>
    public static string Markdown(XElement? element) => Spaces().Replace(
        string.Concat((element?.Nodes() ?? []).Select(
            node => node is XElement code ? $"`{code.Value}`" : ((XText)node).Value)),
        " ").Trim();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
