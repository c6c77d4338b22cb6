using System.Buffers.Text;
using System.Text;

namespace Ccr.Resources.Databases;

/// <summary>
/// The servers' names for a slot's databases, in the slot's state. A fingerprint has only hashes, so the server of a
/// dropped database could not be recognized without the name. A stale name matches no fingerprint.
/// </summary>
internal static class DatabaseNames
{
    public const string StateName = "names";

    private const string Format = "1";

    public static string Encode(IEnumerable<string> names) =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes(string.Join('\0', names.Prepend(Format))));

    /// <summary>
    /// Returns the names of a slot's databases. The program's own names are included, because earlier releases store no
    /// others.
    /// </summary>
    public static IEnumerable<string> Of(SlotRow slot) => slot.Resources.Keys.Union(
        slot.State.GetValueOrDefault(StateName) is { } stored && Base64.IsValid(stored)
        && Encoding.UTF8.GetString(Convert.FromBase64String(stored)).Split('\0') is [Format, .. string[] names]
            ? names
            : []);
}
