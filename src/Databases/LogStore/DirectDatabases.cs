using System.Text;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases that a slot's owner reaches without a pooler, in the slot's state. Only there does a snapshot trust
/// the owner's tag on a session, because a pooler also gives its sessions to other programs.
/// </summary>
internal static class DirectDatabases
{
    public const string StateName = "direct";

    private const string Format = "1";

    /// <summary>
    /// Encodes the names with the owner's tag, because an earlier release keeps the state when it takes the slot.
    /// </summary>
    public static string Encode(string tag, IEnumerable<string> names) => Convert.ToBase64String(
        Encoding.UTF8.GetBytes(string.Join(' ', [Format, tag, .. names.Select(Uri.EscapeDataString).Order()])));

    /// <summary>
    /// True if the slot's current owner has written the list. False for an owner of release 0.3.0 or earlier, and for
    /// an owner that only recovers the slot.
    /// </summary>
    public static bool IsOfOwner(SlotRow slot) => slot.WordsOf(StateName) is [_, string tag, ..] && tag == slot.Owner;

    public static IEnumerable<string> Of(SlotRow slot) =>
        slot.WordsOf(StateName) is [Format, string tag, .. string[] names] && tag == slot.Owner
            ? names.Select(Uri.UnescapeDataString)
            : [];
}
