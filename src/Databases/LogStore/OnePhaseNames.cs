using System.Text;

namespace Ccr.Resources.Databases;

/// <summary>
/// The SQLite, SQL Server and ADO.NET databases that a slot's program writes to, in the slot's state. The slot's list
/// of databases lacks them, because they have no prepared branches. A snapshot has to know that they can decide.
/// </summary>
internal static class OnePhaseNames
{
    public const string StateName = "one-phase";

    private const string Format = "1";

    public static string Encode(IEnumerable<string> names) => Convert.ToBase64String(
        Encoding.UTF8.GetBytes(string.Join(' ', names.Select(Uri.EscapeDataString).Prepend(Format))));

    /// <summary>Returns the slot's one-phase databases, or null for a slot of release 0.3.0 or earlier.</summary>
    public static string[]? Of(SlotRow slot) =>
        slot.WordsOf(StateName) is [Format, .. string[] names] ? [.. names.Select(Uri.UnescapeDataString)] : null;
}
